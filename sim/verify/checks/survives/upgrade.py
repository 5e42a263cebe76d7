"""The drill ``upgrade``: what became of data, accounts, workloads and Services when the new side replaced the old."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from http import HTTPStatus

from sim.checks import operations as ledger_ops
from sim.checks.recovery import lasted
from sim.history import Observation, Outcome, only
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Origin, Result, Rule, Severity, Step, measured
from sim.support.wording import counted
from sim.verdict import Fidelity
from sim.verify.checks.contention import doubt_of, shortage_behind, shortage_in
from sim.verify.checks.predicted import upgrade as predicted
from sim.verify.checks.subjects import Subjects, log_lines, not_ready_facts
from sim.verify.checks.survives.drill_runs import by_workload
from sim.verify.checks.survives.durability import storage_facts
from sim.verify.checks.survives.turns import after_good_baseline, failures_in_words, how_it_failed
from sim.verify.events import operations as ops

LOSES_DATA, BREAKS_LOGIN = measured(predicted.LOSES_DATA), measured(predicted.BREAKS_LOGIN)
REJECTED, STALLS = measured(predicted.REJECTED), measured(predicted.STALLS)
BREAKS_REQUESTS = Rule(
    f"{predicted.PREFIX}breaks-requests",
    Step.SURVIVES,
    Severity.ERROR,
    "An application fails requests after the upgrade",
    promise="Applications answer after the upgrade",
    finds="With `--against`: a path that answered on the old version still fails 60 s after the new version was "
    "applied over it.",
    reason="Tests on an empty database pass, but production has the old version's schema and data, and fails as "
    "soon as the release is deployed.",
    mend="Add a migration for the schema, data or accounts that the old version has left behind.",
)
DOWNTIME = Rule(
    f"{predicted.PREFIX}downtime",
    Step.SURVIVES,
    Severity.WARNING,
    "A Service is down during the upgrade",
    promise="Services stay up during the upgrade",
    finds="With `--against`: while the new version is applied, a Service has no endpoints for 0.5 s, or fails every "
    "request for 2 s. It is an error if the endpoints do not come back, and not checked where every rollout has that "
    "downtime.",
    reason="A Service changes at once, but its pods are replaced gradually. Users see errors during this one release.",
    mend="Keep its selector and targetPort valid for both old and new pods, and roll out with maxUnavailable: 0.",
)
NOT_TRIED = Rule(
    f"{predicted.PREFIX}not-tried",
    Step.SURVIVES,
    Severity.ERROR,
    "The upgrade was not tested",
    finds="With `--against`: the upgrade drill could not run, for example because the old version is a report, or with "
    "`--context`. This is not checked or UNKNOWN, and never fails.",
    reason="Both versions may work on an empty cluster while the upgrade from one to the other loses data or is "
    "rejected.",
    mend="Give --against a Git revision or a path, and run on sim's own cluster.",
    can_fail=False,
)

_NOT_CHECKED: Details = {"origin": Origin.SIM, "beyond_fidelity": True}
_ERROR: Details = {"severity": Severity.ERROR}
_INVALID = "422"
_NO_ENDPOINT_S, _NO_ANSWER_S = 0.5, 2.0
"""Shorter gaps are the time between two updates of an EndpointSlice, and the few requests that a rollout may drop."""
_RECREATED = "the API server had rejected its update, so sim deleted it and created it again"


def judge_upgrade(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """Of the drill's own part of the history. Without an old side there is none, and no result."""
    subjects = Subjects(inventory)
    for each in only(observations, ops.UPGRADE_LEFT_OUT):
        yield NOT_TRIED.unknown("", f"The upgrade over data was not checked: {each.detail['why']}.", **_NOT_CHECKED)
    began = next(iter(only(observations, ops.UPGRADE_BEGAN)), None)
    if began is None:
        return
    updates = only(observations, ops.UPDATE)
    if updates and all(each.outcome is Outcome.OK for each in updates):
        yield REJECTED.passed("", f"The API server accepted the changes of {counted(len(updates), 'object')}.")
    for subject, seen in by_workload(observations).items():
        yield from (result for each in only(seen, ops.UPDATE) if (result := _update(each, subjects)))
        yield from (_rollout(each, subjects) for each in only(seen, ops.UPGRADED))
        yield from (_data(each, seen, began.t_s, subjects) for each in only(seen, ops.DATA_READ))
        yield from _logins(subject, only(seen, ops.LOGIN), subjects)
        yield from (_answers(each, subjects) for each in only(seen, ops.ANSWERS))
        yield from (_downtime(each, seen, began.t_s, subjects) for each in only(seen, ops.SERVICE_GAP))


def _update(seen: Observation, subjects: Subjects) -> Result | None:
    subject, fields = seen.target, seen.detail["immutable"]
    details: Details = {"place": subjects.place(subject, *(fields[0].split(".") if fields else ()))}
    if seen.outcome is Outcome.OK:
        is_proof = fields and seen.detail["as_written"]
        return REJECTED.passed(subject, "Its update was accepted.", **details) if is_proof else None
    if seen.detail["code"] != _INVALID:  # such as a larger PVC, which depends on the storage class
        message = "sim's cluster did not accept its update, and yours may."
        return REJECTED.unknown(subject, message, seen.detail["message"], **details | _NOT_CHECKED)
    message = "It cannot be applied over the old version, although it can on an empty cluster."
    return REJECTED.failed(subject, message, seen.detail["message"], **details | _ERROR)


def _rollout(seen: Observation, subjects: Subjects) -> Result:
    subject, cause = seen.target, seen.detail
    details: Details = {"place": subjects.place(subject), "fidelity": Fidelity(cause["fidelity"])}
    if seen.outcome is Outcome.INDETERMINATE or (seen.outcome is Outcome.OK and cause["not_shown"]):
        return STALLS.unknown(subject, f"Its upgrade was not checked: {cause['not_shown']}.", **details | _NOT_CHECKED)
    if seen.outcome is Outcome.OK:
        how = "Its new pods became Ready." if cause["replaced"] else "It is Ready, and kept its pods."
        return STALLS.passed(subject, how, **details)
    message = f"It starts on an empty cluster, but not over the old version: {cause['reason']}."
    evidence = (cause["message"], *log_lines(cause))
    details["facts"] = not_ready_facts(cause)
    if doubt := doubt_of(cause):
        return STALLS.unknown(subject, message, *evidence, doubt, **details | {"shortage": shortage_behind(cause)})
    return STALLS.failed(subject, message, *evidence, **details | _ERROR)


def _data(read: Observation, seen: Sequence[Observation], began_s: float, subjects: Subjects) -> Result:
    subject, server, detail = read.target, subjects.servers[read.target], read.detail
    details: Details = {"place": predicted.data_place(server, subjects.inventory)}
    if read.outcome is Outcome.INDETERMINATE:
        return LOSES_DATA.unknown(subject, f"Its data was not checked: {detail['message']}.", **details | _NOT_CHECKED)
    if read.outcome is Outcome.FAILED:
        return LOSES_DATA.unknown(subject, "Its data could not be read afterwards.", detail["message"], **details)
    written = {each.detail["id"]: each.t_s for each in only(seen, ledger_ops.WRITE) if each.outcome is Outcome.OK}
    before = {entry for entry, at_s in written.items() if at_s < began_s}
    lost, what = written.keys() - set(detail["whole"]), server.store.ledger.entries if server.store.ledger else ""
    details |= {"fidelity": Fidelity(detail["fidelity"]), "numbers": {"acknowledged": len(written), "lost": len(lost)}}
    details["facts"] = storage_facts(server)
    if not before:
        return LOSES_DATA.unknown(subject, "It acknowledged no write before the upgrade.", **details)
    if not lost:
        message = f"All {len(written)} {what} that it acknowledged before and during the upgrade are there."
        return LOSES_DATA.passed(subject, message, **details)
    evidence = [*filter(None, [detail["moved"]]), *[_RECREATED] * detail["recreated"]]
    is_cache = server.store.often_a_cache
    if lost & before:
        message = f"{len(lost & before)} of {len(before)} {what} written before the upgrade are missing after it."
        details["severity"] = Severity.ERROR if is_cache else Severity.CRITICAL
        if not detail["moved"]:
            details["mend"] = "Convert the data that the old settings have left on the volume before the server starts."
    else:
        message = f"{len(lost)} {what} that it acknowledged during the upgrade are missing after it."
        details["severity"] = Severity.WARNING if is_cache else Severity.CRITICAL
        details["mend"] = "Stop the old server before the new one starts, and let it shut down cleanly."
    return LOSES_DATA.failed(subject, message, *evidence, **details)


def _logins(subject: str, tries: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    """A refusal counts where that account works on an empty volume, or did before the upgrade."""
    after = [each for each in tries if each.detail["phase"] == ops.AFTER]
    if not after:
        return
    worked = {each.detail["account"] for each in tries if each.outcome is Outcome.OK}
    failed = [each for each in after if each.outcome is not Outcome.OK]
    refused = [each for each in failed if each.outcome is Outcome.FAILED and each.detail["account"] in worked]
    server = subjects.servers[subject]
    details: Details = {"place": subjects.place(subject, *server.container.path, "env")}

    def lines(of: Sequence[Observation]) -> list[str]:
        return [f"{each.detail['account']}: {each.detail['message']}" for each in of]

    if refused:
        message, details["severity"] = "It rejects logins after the upgrade.", Severity.ERROR
        if all(each.detail["is_stale"] for each in refused):
            message = "It rejects the old password, and clients that still have it were not restarted."
            details["mend"] = "Change their pod template with the Secret, such as by a checksum annotation."
        elif server.store.keeps_accounts:
            message = "It rejects the new accounts: it has kept those with which its data directory was initialised."
        elif not refused[0].detail["replaced"]:
            message = "It was not restarted, so it rejects the new password that each new client pod gets."
            details["mend"] = "Change its pod template with the Secret, such as by a checksum annotation."
            details["severity"] = Severity.ERROR if any(e.detail["in_use"] for e in refused) else Severity.WARNING
        yield BREAKS_LOGIN.failed(subject, message, *lines(refused), **details)
    elif silent := [each for each in failed if each.detail["account"] in worked]:
        yield BREAKS_LOGIN.unknown(subject, "It did not answer a login.", *lines(silent), **details)
    elif untried := [each for each in failed if each.detail["is_new"] or len(failed) == len(after)]:
        message = "sim cannot log in with these accounts on an empty volume, either."
        yield BREAKS_LOGIN.unknown(subject, message, *lines(untried), **details | _NOT_CHECKED)
    else:
        accepted = [each.detail["account"] for each in after if each.outcome is Outcome.OK]
        yield BREAKS_LOGIN.passed(subject, f"After the upgrade it accepts: {', '.join(accepted)}.", **details)


def _answers(seen: Observation, subjects: Subjects) -> Result:
    subject, detail = seen.target, seen.detail
    details: Details = {"place": subjects.place(subject)}
    if seen.outcome is Outcome.OK:
        return BREAKS_REQUESTS.passed(subject, "Its pods answer the paths that they answered before.", **details)
    message = f"GET {detail['path']} worked before the upgrade, and still fails {detail['after_s']:.0f} s after it."
    evidence = (f"{detail['pod']}: {how_it_failed(detail)}", *log_lines(detail))
    if detail["failure"] == "timeout" and (shortage := shortage_in(detail)):
        return BREAKS_REQUESTS.unknown(subject, message, *evidence, shortage, **details | {"shortage": shortage})
    return BREAKS_REQUESTS.failed(subject, message, *evidence, **details)


def _downtime(gap: Observation, seen: Sequence[Observation], began_s: float, subjects: Subjects) -> Result:
    subject, detail = gap.target, gap.detail
    sent = [each for each in only(seen, ops.REQUEST) if each.detail["port"] in detail["ports"]]
    requests = after_good_baseline(sent, began_s)
    failing = _longest_failure(requests)
    doubtful = _longest_failure([each for each in sent if each.t_s >= began_s])
    silent_s, empty_s = failing[-1].t_s - failing[0].t_s if failing else 0.0, detail["without_endpoint_s"]
    details: Details = {"place": subjects.place(subject), "numbers": {"outage_s": round(max(silent_s, empty_s), 2)}}
    evidence = [failures_in_words(failing)] if failing else []
    if gap.outcome is Outcome.FAILED:
        message, details["severity"] = "It has no endpoint since the upgrade.", Severity.ERROR
    elif empty_s >= _NO_ENDPOINT_S:
        message = f"It had no endpoint for {lasted(empty_s * 1000)} while the new version was applied."
    elif silent_s >= _NO_ANSWER_S:
        message = f"Its requests failed for {lasted(silent_s * 1000)} while the new version was applied."
        details["mend"] = "Let old and new pods both work during the rollout, and be Ready only when they do."
        if (shortage := shortage_in(detail)) and any(each.detail["failure"] == "timeout" for each in failing):
            details["shortage"] = shortage
            return DOWNTIME.unknown(subject, message, *evidence, shortage, **details | _NOT_CHECKED)
    elif doubtful and doubtful[-1].t_s - doubtful[0].t_s >= _NO_ANSWER_S:
        message = "Its requests failed during the upgrade, but some had done so before it, too."
        return DOWNTIME.unknown(subject, message, failures_in_words(doubtful), **details | _NOT_CHECKED)
    else:
        answered = f", and {counted(len(requests), 'request')} saw no downtime" * bool(requests)
        return DOWNTIME.passed(subject, f"It had an endpoint throughout{answered}.", *evidence, **details)
    if detail["expected"]:
        details |= {"severity": Severity.WARNING, "mend": ""}
        return DOWNTIME.unknown(subject, message, detail["expected"], *evidence, **details | _NOT_CHECKED)
    return DOWNTIME.failed(subject, message, *evidence, **details)


def _longest_failure(requests: Sequence[Observation]) -> list[Observation]:
    """The longest time in which every request on one path failed. A probe's path may answer all the while."""
    longest, longest_s = list[Observation](), -math.inf
    runs: dict[tuple[int, str], list[Observation]] = {}
    for each in requests:
        route = each.detail["port"], each.detail["path"]
        # A path that the new program does not have is no downtime.
        if each.outcome is not Outcome.FAILED or not (
            each.detail["failure"] or each.detail["status"] >= HTTPStatus.INTERNAL_SERVER_ERROR
        ):
            runs.pop(route, None)
            continue
        run = runs.setdefault(route, [])
        run.append(each)
        if each.t_s - run[0].t_s > longest_s:
            longest, longest_s = run, each.t_s - run[0].t_s
    return longest
