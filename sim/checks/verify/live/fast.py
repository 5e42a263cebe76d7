"""Step 6: the rates of the servers, and of the Service under HTTP load, against the topology's objectives."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.checks.recovery import GOOD_WITHIN_S, lasted
from sim.checks.verify.live import operations as ops
from sim.checks.verify.live.subjects import Subjects, busy_note
from sim.history import Observation, Outcome, only
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server
from sim.manifests.read.values import mapping
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.topology.model import Topology
from sim.verdict import Fidelity

SLOW_SERVER = Rule(
    "server-too-slow",
    Step.FAST,
    Severity.WARNING,
    "A server is slow or fails under its limits",
    "Raise its limits.",
    "Servers answer in time under their limits",
)
SLOW_SERVICE = Rule(
    "service-too-slow",
    Step.FAST,
    Severity.ERROR,
    "A Service misses its objectives under load",
    "Mend what the failed requests say, raise its limits, or add replicas.",
    "The Service meets its objectives under load",
)
_ERROR_SHARE = 0.01
"""Without a topology."""
_FEWEST_ANSWERS = 20


def judge_fast(
    observations: Sequence[Observation], inventory: Inventory, topology: Topology | None
) -> Iterator[Result]:
    subjects, rates, loads = Subjects(inventory), only(observations, ops.RATE), only(observations, ops.HTTP_LOAD)
    objectives = topology.gateway.objectives if topology else None
    limits = (objectives.p99_s, objectives.error_share) if objectives else (GOOD_WITHIN_S, _ERROR_SHARE)
    for rate in (each for each in rates if "same_as" not in each.detail):
        alike = [each.target for each in rates if each.detail.get("same_as") == rate.target]
        yield _server(rate, alike, limits, subjects)
    for load in loads:
        yield _service(load, limits, subjects)
    if not rates and not loads:
        message = "Nothing was measured: no server that sim can write to ran, and no --url was given."
        yield SLOW_SERVER.unknown("", message, origin=Origin.SIM, beyond_fidelity=True)


def _server(seen: Observation, alike: Sequence[str], limits: tuple[float, float], subjects: Subjects) -> Result:
    """``alike`` have the same image, settings and limits. They were not measured, so they get no result."""
    subject, server = seen.target, subjects.servers[seen.target]
    details: Details = {"place": subjects.place(subject, *server.container.path, "resources")}
    if seen.outcome is Outcome.INDETERMINATE or server.store.ledger is None:
        details |= {"origin": Origin.SIM, "beyond_fidelity": True}
        return SLOW_SERVER.unknown(subject, f"Its rate was not checked: {seen.detail['message']}.", **details)
    if seen.outcome is not Outcome.OK:
        return SLOW_SERVER.unknown(subject, "It took no writes.", seen.detail["message"], **details)
    details["fidelity"] = Fidelity(seen.detail["fidelity"])
    evidence = [f"{seen.detail['connections']} connections for {seen.detail['duration_s']:.0f} s; {_limits(server)}"]
    if alike:
        evidence.append(f"not measured, with the same image, settings and limits: {subjects.names(alike)}")
    if seen.detail["restarts"]:
        details["severity"] = Severity.ERROR
        return SLOW_SERVER.failed(subject, "It was restarted under the load.", *evidence, **details)
    return _judged(
        SLOW_SERVER, subject, seen, server.store.ledger.operations, limits, evidence=evidence, details=details
    )


def _limits(server: Server) -> str:
    limits = mapping(at(server.container.spec, "resources", "limits"))
    return f"limits: {', '.join(f'{name} {value}' for name, value in limits.items()) or 'none'}"


def _service(seen: Observation, limits: tuple[float, float], subjects: Subjects) -> Result:
    details: Details = {"place": subjects.place(seen.target)}
    if seen.detail.get("stand_in"):
        details["mend"] = "docker pull or docker build its image."
        return SLOW_SERVICE.unknown(seen.target, "No load was sent: a stand-in runs behind it.", **details)
    if seen.outcome is not Outcome.OK:
        return SLOW_SERVICE.unknown(seen.target, "The load test did not run.", seen.detail["message"], **details)
    details["origin"] = Origin.IMAGES
    return _judged(SLOW_SERVICE, seen.target, seen, "answers", limits, evidence=[seen.detail["how"]], details=details)


def _judged(
    rule: Rule,
    subject: str,
    seen: Observation,
    what: str,
    limits: tuple[float, float],
    *,
    evidence: Sequence[str],
    details: Details,
) -> Result:
    """A busy machine can make a fast program look slow, but not a slow one fast."""
    (most_s, most_share), detail = limits, seen.detail
    good, failed, p99_s = detail["acknowledged"], detail["failed"], detail["p99_s"]
    per_s = good / detail["duration_s"]
    details["numbers"] = {"rate_per_s": round(per_s, 1), "p99_ms": round(p99_s * 1000, 1), "failed": float(failed)}
    message = f"{per_s:.0f} {what} a second, 99 % within {lasted(p99_s * 1000)}" if good else f"No {what}"
    message += f"; {failed} of {good + failed} failed." if failed else "."
    evidence = [*evidence, *filter(None, [detail["message"]])]
    if p99_s > most_s or failed > most_share * (good + failed):
        evidence.append(f"objectives: 99 % within {lasted(most_s * 1000)}, at most {most_share:.0%} failed")
        if busy_note(detail) and good:
            return rule.unknown(subject, message, *evidence, busy_note(detail), **details)
        return rule.failed(subject, message, *evidence, **details)
    if good < _FEWEST_ANSWERS:
        return rule.unknown(subject, f"Only {good} {what}: too few to judge.", *evidence, **details)
    return rule.passed(subject, message, *evidence, **details)
