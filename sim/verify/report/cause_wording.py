"""The title and the fix of a cause."""

from __future__ import annotations

import re
from collections.abc import Sequence

from sim.facts import Problem, Use
from sim.manifests.audit.storage_advice import DUMP_FIRST
from sim.report.groups import Alike
from sim.result import Result
from sim.support.wording import counted, some
from sim.verify.causes import edits
from sim.verify.causes.edits import Edit

_ONE_OBJECT_TITLES = {
    edits.OPEN_POLICY: "NetworkPolicy {} allows too much",
    edits.INGRESS_BLOCKED: "No NetworkPolicy admits the clients of {}",
    edits.PUBLIC_BUCKET: "The bucket {} is open without credentials",
}
_TITLES = {
    edits.NO_POLICY: "No NetworkPolicy isolates pods in namespace {}",
    edits.EGRESS_BLOCKED: "NetworkPolicies block egress that pods in namespace {} need",
    edits.OLD_API: "{} is no longer served",
    "reference-missing": "{} does not exist",
    "key-missing": "{} lacks a key that pods need",
    "manifest-refused": "The API server rejects {}",
    "build-failed": "{} does not build",
    "does-not-start": "A workload does not start: {}",
    "does-not-recover": "A workload does not recover: {}",
    "host-unreachable": "A pod cannot reach a host: {}",
    "writes-lost": "{} loses acknowledged writes",
    "unsafe-flush": "{} acknowledges writes before they are on disk",
    "service-interrupted": "Downtime despite several pods: {}",
}
"""By the kind of an edit. Its target goes into the title, so no two causes share one."""
_SPECIAL_TITLES = {
    Edit("single-point-of-failure"): "An application with one pod is a single point of failure",
    Edit("single-point-of-failure", "servers"): "A server with one pod is a single point of failure",
    Edit("dns-blocked"): "NetworkPolicies block DNS",
}


def is_edit_of_one_object(edit: Edit) -> bool:
    """Whether the edit changes a single object, however many workloads it affects."""
    return edit.kind in _ONE_OBJECT_TITLES


def title_of(edit: Edit, edited: Alike) -> str:
    """Names the problem and where it is. ``edited``: the findings at the places to edit."""
    if edit.target and is_edit_of_one_object(edit):
        return _ONE_OBJECT_TITLES[edit.kind].format(edit.target)
    if edit.kind == edits.NO_PVC:
        return _storage_title(edit.target, edited)
    problem = _problem_in_words(edit, edited)
    if all(result.subject for result in edited.results):
        return f"{problem} ({edited.subjects})"
    return problem


def _problem_in_words(edit: Edit, edited: Alike) -> str:
    if edit in _SPECIAL_TITLES:
        return _SPECIAL_TITLES[edit]
    if edit.kind == "files-lost" and edited.first.facts.predicted:
        return f"An application has {edited.first.facts.data_directory} on a temporary volume"
    if all(result.facts.problem is Problem.ALL_PODS_DOWN for result in edited.results):
        return f"All pods are down at once: {edit.target}"
    if edit.target and edit.kind in _TITLES:
        return re.sub(r"^the ", "The ", _TITLES[edit.kind].format(edit.target))
    return edited.first.rule.title


def _storage_title(software: str, edited: Alike) -> str:
    server = f"{software.removeprefix('the ')} server".strip()
    count = len({result.subject for result in edited.results})
    is_on_empty_dir = all(result.facts.volume_type == "emptyDir" for result in edited.results)
    where = "on emptyDir" if is_on_empty_dir else "without a PVC"
    if count > 1:
        return f"{counted(count, server)} keep their data {where}"
    if edited.first.facts.problem is Problem.MOUNT_REFUSED:
        return f"The {server} {edited.names[0]} refuses a volume at its former data directory"
    if _directory_beside_its_pvc(edited.results):
        return f"The PVC of the {server} {edited.names[0]} is not at its data directory"
    return f"The {server} {edited.names[0]} keeps its data {where}"


def fix_of(edit: Edit, roots: Sequence[Result], failures: Sequence[Result]) -> str:
    """What to change: the edit's own fix, or else the first advice of the ``roots`` or of the failures they explain."""
    if fix := _fix_of_edit(edit, roots):
        return fix
    return next((result.fix for result in (*roots, *failures) if result.fix), "")


def with_chart_values(fix: str, findings: Sequence[Result]) -> str:
    """The advice, and the values of the findings' charts with which to follow it."""
    by_file: dict[str, dict[str, list[str]]] = {}
    for value in dict.fromkeys(value for finding in findings for value in finding.chart_values):
        setting = value.name if value.set_to is None else f"{value.name}={str(value.set_to).lower()}"
        by_file.setdefault(value.file, {}).setdefault(value.purpose, []).append(setting)
    sentences = [fix]
    for file, by_purpose in by_file.items():
        uses = "; ".join(_use_of(some(settings), purpose) for purpose, settings in by_purpose.items())
        sentences.append(f"Chart values, in {file}: {uses}." if file else f"Chart values: {uses}.")
    return " ".join(filter(None, sentences))


def _use_of(settings: str, purpose: str) -> str:
    """A value that is named after the field that it sets needs no explanation."""
    return settings if purpose == f"for {settings}" else f"{settings} {purpose}"


def _fix_of_edit(edit: Edit, roots: Sequence[Result]) -> str:
    """A fix that is more exact than any one rule's advice; empty if there is none."""
    subject_kind = roots[0].subject.partition(" ")[0]
    if edit.kind == edits.OPEN_POLICY and subject_kind != "NetworkPolicy":
        return "Remove the rule at that line, or limit it to the pods and ports that need it."
    has_general_advice = roots[0].facts.from_sentences  # as all findings of earlier releases have
    if edit.kind == edits.NO_PVC and has_general_advice and (directory := _directory_beside_its_pvc(roots)):
        return f"Set that mountPath to {directory}. {DUMP_FIRST}"
    if fix := _fix_for_its_use(roots):
        return fix
    if edit.kind == edits.EGRESS_BLOCKED:
        return _egress_fix(edit, roots)
    if edit.kind == edits.INGRESS_BLOCKED:
        return _ingress_fix(edit, roots)
    return ""


def _fix_for_its_use(roots: Sequence[Result]) -> str:
    """The advice that rests on what the servers were seen to hold, which the manifests cannot tell; else empty."""
    if queues := [root for root in roots if root.facts.use is Use.JOB_QUEUE]:
        return queues[0].fix
    caches = {root.subject: root.fix for root in roots if root.facts.use is Use.CACHE}
    return caches[roots[0].subject] if all(root.subject in caches for root in roots) else ""


def _egress_fix(edit: Edit, roots: Sequence[Result]) -> str:
    namespace = edit.target.partition("/")[0]
    on_ports = _port_list(roots)
    return f"Add a NetworkPolicy in namespace {namespace} that allows this egress{on_ports}. Its target must admit it."


def _ingress_fix(edit: Edit, roots: Sequence[Result]) -> str:
    namespace, _, name = edit.target.partition("/")
    fix = f"Add a NetworkPolicy in namespace {namespace} that selects {name} and admits its clients{_port_list(roots)}."
    if any("egress" in root.facts.denied for root in roots):
        fix += " Allow their egress to it, too."
    return fix


def _port_list(roots: Sequence[Result]) -> str:
    """Names the ports in the findings of the first root's rule; empty unless each of them has some."""
    port_lists = [", ".join(map(str, root.facts.ports)) for root in roots if root.rule == roots[0].rule]
    if not all(port_lists):
        return ""
    return f" on port {', '.join(dict.fromkeys(port_lists))}"


def _directory_beside_its_pvc(results: Sequence[Result]) -> str:
    """The servers' common data directory, if each of them has a PVC that is only mounted elsewhere; else empty."""
    misplaced = [result for result in results if result.facts.problem is Problem.PVC_MOUNTED_ELSEWHERE]
    directory_of = {result.subject: result.facts.data_directory for result in misplaced}
    directories = {directory_of.get(result.subject, "") for result in results}
    return directories.pop() if len(directories) == 1 else ""
