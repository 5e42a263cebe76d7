"""Joins an API server's answers with the rules' own remarks, so that each mistake is reported once."""

from __future__ import annotations

import difflib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from sim.manifests.audit.answers import AdmissionAnswer, Asked, ServerAnswers, causes
from sim.manifests.audit.audited import Audited
from sim.manifests.audit.model import AuditRule, Remark
from sim.manifests.audit.rules.pod_security import POD_REFUSED
from sim.manifests.audit.rules.quotas import QUOTA_EXCEEDED
from sim.manifests.audit.rules.reading import REFUSED, SERVER_WARNING
from sim.manifests.audit.rules.versions import NOT_SERVED
from sim.manifests.audit.schema import has_field
from sim.support.problems import spell_path


def with_answers(
    remarks: Mapping[AuditRule, Sequence[Remark]], answers: ServerAnswers, audited: Audited
) -> dict[AuditRule, list[Remark]]:
    """On an object the server has the last word. On a pod it names one cause only, so the rules' remarks stay."""
    joined = {rule: list(made) for rule, made in remarks.items()}
    # For a kind that the server does not have, the rules know what was meant.
    kindless = {refusal.subject for refusal in answers.refusals if refusal.words.startswith("no matches for kind")}
    joined[REFUSED] = [
        remark for remark in joined[REFUSED] if remark.subject in kindless or remark.subject in answers.unchecked
    ]
    explained = kindless & {remark.subject for remark in (*joined[REFUSED], *joined[NOT_SERVED])}
    refused_pods = {remark.subject for remark in joined[POD_REFUSED]}
    full = {remark.subject.created_in for remark in joined[QUOTA_EXCEEDED] if not remark.doubtful}
    for answer in answers.refusals:
        if " quota: " in answer.words:
            joined[QUOTA_EXCEEDED] += () if answer.subject.created_in in full else _remarks(answer, audited)
        elif answer.asked is Asked.POD:
            joined[POD_REFUSED] += () if answer.subject in refused_pods else _remarks(answer, audited)
        elif answer.subject not in explained:
            joined[REFUSED] += _remarks(answer, audited)
    joined[SERVER_WARNING] += (remark for answer in answers.warnings for remark in _remarks(answer, audited))
    refused = _without_effects_of_typos(joined[REFUSED])
    joined[REFUSED] = [_unless_newer(remark, answers.version, audited) for remark in refused]
    return joined


def _is_unknown_field(remark: Remark) -> bool:
    """By the server's words."""
    return bool(remark.path) and "".join(remark.facts.quotes).startswith("unknown field")


def _unless_newer(remark: Remark, version: str, audited: Audited) -> Remark:
    """The user's cluster may know a field that came after the version of sim's API server."""
    if not (_is_unknown_field(remark) and has_field(audited.objects[remark.subject], remark.path)):
        return remark
    message = f"{remark.message}: it is newer than sim's API server, {version}"
    return replace(remark, message=message, doubtful=True, fix="Check that your cluster's version has this field.")


def _without_effects_of_typos(remarks: Sequence[Remark]) -> list[Remark]:
    """A misspelt key is an unknown field, and all that is required below the right one is missing, too."""
    unknown = [remark for remark in remarks if _is_unknown_field(remark)]

    def follows(remark: Remark) -> bool:
        absent = remark.facts.field.removeprefix(spell_path(remark.path)).lstrip(".").partition(".")[0]
        beside = (
            other.path[-1] for other in unknown if (other.subject, other.path[:-1]) == (remark.subject, remark.path)
        )
        return bool(absent and difflib.get_close_matches(absent, list(map(str, beside)), cutoff=0.75))

    return [remark for remark in remarks if not follows(remark)]


def _remarks(answer: AdmissionAnswer, audited: Audited) -> Iterator[Remark]:
    known = answer.subject
    workload = audited.workloads.get((known.created_in, known.kind, known.name))
    if answer.asked is Asked.POD and workload is not None:
        for message, path, facts in causes(answer.words, {"spec": dict(workload.spec)}):
            yield Remark(known, message, (*workload.path, *path[1:]), facts=facts)
    else:
        for message, path, facts in causes(answer.words, audited.objects[known]):
            yield Remark(known, message, path, facts=facts)
