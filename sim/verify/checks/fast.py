"""Step 6: the rates of the servers, and of the Service under HTTP load, against their objectives."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from sim.checks.climb.rates import MIN_ANSWERS
from sim.checks.climb.wording import objective_text
from sim.checks.recovery import GOOD_WITHIN_S, lasted
from sim.checks.timed import shortage_in
from sim.facts import Facts
from sim.history import Observation, Outcome
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server
from sim.manifests.discover.scaling import replica_obstacle
from sim.manifests.read.values import mapping
from sim.not_checked import NotChecked
from sim.result import Details, Origin, Result, Rule, Severity, Step
from sim.support.settings.objectives import Objective
from sim.verify.checks.outcome import FOR_A_STAND_IN, not_checked
from sim.verify.checks.subjects import Subjects
from sim.verify.events.application_load import Climb
from sim.verify.events.load import HttpLoad, LoadFigures, Rate

SLOW_SERVER = Rule(
    "server-too-slow",
    Step.FAST,
    Severity.WARNING,
    "A server is slow or fails under its limits",
    promise="Servers answer in time under their limits",
    finds="Under a steady write rate, a server misses its objective for p99 latency or errors. Without an objective "
    "it fails only if more than 1 % of writes fail. A restart under the load is an error.",
    reason="CPU throttling or a tight memory limit on a database or broker slows down every request that depends on "
    "it.",
    fix="Raise resources.limits: cpu if it is slow, memory if it was restarted.",
)
SLOW_SERVICE = Rule(
    "service-too-slow",
    Step.FAST,
    Severity.ERROR,
    "A Service misses its objectives under load",
    promise="The Service meets its objectives under load",
    finds="A Service or a journey misses its objective for p99 latency or errors, or its workers fall behind at that "
    "rate. Without an objective, `--url` fails at a p99 above 1 s, or if more than 1 % of requests fail.",
    reason="At that request rate, users of the production Service would see the same delays and errors.",
    fix="Resolve the quoted errors, if any. For latency, raise resources.limits.cpu or add replicas.",
)
_DEFAULT_THRESHOLD = Objective(GOOD_WITHIN_S * 1000)
"""Without an objective, what misses this fails. What meets it has not passed: it is a measurement."""
_SATURATED_CPU_SHARE = 0.7
_WITHOUT_MORE_PODS = "Resolve the quoted errors, if any. For latency, raise resources.limits.cpu."
_NO_OBJECTIVE = "For a verdict, set an objective in sim.toml: objectives = {%s = {p99_ms = 100, rate_per_s = 50}}."


def judge_fast(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    subjects = Subjects(inventory)
    rates = Rate.all_in(observations)
    http_loads = HttpLoad.all_in(observations)
    for rate in rates:
        if rate.same_as is None:
            alike = [twin.target for twin in rates if twin.same_as == rate.target]
            yield _judge_server(rate, alike, subjects)
    for http_load in http_loads:
        yield _judge_service(http_load, subjects)
    if not rates and not http_loads and not Climb.first_in(observations):
        message = "Nothing was measured: no server that sim can write to ran, and no --url was given."
        yield SLOW_SERVER.unknown("", message, **not_checked(NotChecked.NOTHING_TO_TEST))


def is_too_slow(load: LoadFigures) -> bool:
    """Whether these figures of a burst, a steady rate or an HTTP load miss what is asked of them."""
    objective = _objective_of(load)
    sent = load.acknowledged + load.failed
    return load.p99_s * 1000 > objective.p99_ms or load.failed > objective.error_share * sent


def _objective_of(load: LoadFigures) -> Objective:
    if load.objective is not None:
        return load.objective
    if load.connections is not None:  # the response times of a burst are those of the queue that it has built
        return replace(_DEFAULT_THRESHOLD, p99_ms=math.inf)
    return _DEFAULT_THRESHOLD


def _judge_server(rate: Rate, alike: Sequence[str], subjects: Subjects) -> Result:
    """The result of a server. Those ``alike`` have its image, settings and limits, and get none of their own."""
    subject, burst = rate.target, rate.load
    server = subjects.servers[subject]
    details: Details = {"place": subjects.place(subject, *server.container.path, "resources")}
    details["facts"] = Facts(measured=(subject, *alike))
    if rate.outcome is Outcome.INDETERMINATE or server.store.ledger is None:
        return SLOW_SERVER.unknown(
            subject, f"Its rate was not checked: {rate.message}.", **details | not_checked(NotChecked.NO_ACCESS)
        )
    if burst is None:
        return SLOW_SERVER.unknown(subject, "It accepted no writes.", rate.message, **details)

    details |= {"fidelity": burst.fidelity, "numbers": _numbers(burst)}
    noun = server.store.ledger.operations
    how = f"{burst.connections} connections for {burst.duration_s:.0f} s"
    setup = [_limits(server)]
    if alike:
        setup.append(f"not measured, with the same image, settings and limits: {subjects.names(alike)}")
    if burst.restarts:
        details["severity"] = Severity.ERROR
        return SLOW_SERVER.failed(subject, "It was restarted under the load.", how, *setup, **details)
    if steady := burst.steady:
        evidence = [steady.how, f"in a burst of {how}: {_describe_load(burst, noun)}", *setup]
        details["numbers"] = _numbers(steady) | {"burst_per_s": _numbers(burst)["rate_per_s"]}
        return _Measurement(SLOW_SERVER, subject, steady, noun).judge_against_objective(evidence, details)
    evidence = [how, *setup, *_earlier_attempts(burst, noun)]
    if not burst.acknowledged or is_too_slow(burst):
        return _Measurement(SLOW_SERVER, subject, burst, noun).too_slow(evidence, details)
    details["fix"] = _NO_OBJECTIVE % subjects.name(subject)
    message = f"No objective; in a burst: {_describe_load(burst, noun)}."
    return SLOW_SERVER.unknown(subject, message, *evidence, **details | not_checked(NotChecked.NO_OBJECTIVE))


def _limits(server: Server) -> str:
    limits = mapping(at(server.container.spec, "resources", "limits"))
    return f"limits: {', '.join(f'{name} {value}' for name, value in limits.items()) or 'none'}"


def _judge_service(http_load: HttpLoad, subjects: Subjects) -> Result:
    subject, load = http_load.target, http_load.load
    details: Details = {"place": subjects.place(subject), "facts": Facts(measured=(subject,))}
    if http_load.stand_in:
        details["fix"] = FOR_A_STAND_IN
        return SLOW_SERVICE.unknown(subject, "No load was sent: a stand-in runs behind it.", **details)
    if load is None:
        return SLOW_SERVICE.unknown(subject, "The load test did not run.", http_load.message, **details)
    details |= {"origin": Origin.IMAGES, "numbers": _numbers(load)}
    if is_too_slow(load) and _cannot_add_replicas(subject, subjects):
        details["fix"] = _WITHOUT_MORE_PODS
    if load.objective or is_too_slow(load):
        return _Measurement(SLOW_SERVICE, subject, load, "answers").judge_against_objective([load.how], details)
    details["fix"] = _NO_OBJECTIVE % subjects.name(subject)
    message = f"No objective; measured: {_describe_load(load, 'answers')}."
    evidence = [load.how, *_earlier_attempts(load, "answers")]
    return SLOW_SERVICE.unknown(subject, message, *evidence, **details | not_checked(NotChecked.NO_OBJECTIVE))


def _cannot_add_replicas(subject: str, subjects: Subjects) -> bool:
    services = (service for service in subjects.inventory.services if str(service.id) == subject)
    return any(replica_obstacle(subjects.inventory, workload) for service in services for workload in service.workloads)


@dataclass(frozen=True, slots=True)
class _Measurement:
    """The load on one subject. ``noun`` names its operations, such as "answers"."""

    rule: Rule
    subject: str
    load: LoadFigures
    noun: str

    def judge_against_objective(self, evidence: Sequence[str], details: Details) -> Result:
        load, objective = self.load, _objective_of(self.load)
        label = "objective" if load.objective else "default threshold"
        evidence = [*evidence, f"{label}: {objective_text(objective)}", *_earlier_attempts(load, self.noun)]
        if is_too_slow(load):
            return self.too_slow(evidence, details)
        if load.acknowledged < MIN_ANSWERS:
            message = f"Only {load.acknowledged} {self.noun}: too few to evaluate."
            return self.rule.unknown(self.subject, message, *evidence, **details)
        figures = _describe_load(load, self.noun)
        # Locust's users set their own pace.
        offered_per_s = load.acknowledged_per_s if load.offered_per_s is None else load.offered_per_s
        if offered_per_s < (objective.rate_per_s or 0):
            details = details | {"fix": "Send more load, with --workers or in the Locust file."}
            message = f"{figures}, but its objective is for {objective.rate_per_s:g} a second."
            return self.rule.unknown(self.subject, message, *evidence, **details)
        return self.rule.passed(self.subject, f"{figures}.", *evidence, **details)

    def too_slow(self, evidence: Sequence[str], details: Details) -> Result:
        """FAIL, or UNKNOWN on a busy machine: that can make a fast program look slow, but not a slow one fast."""
        load = self.load
        message = f"{_describe_load(load, self.noun)}."
        if load.message:
            evidence = [*evidence, load.message]
            details = details | {"facts": replace(details["facts"], quotes=(load.message,))}
        if load.acknowledged and (shortage := shortage_in(load)):
            return self.rule.unknown(self.subject, message, *evidence, shortage, **details | {"shortage": shortage})
        if load.acknowledged and load.cpu_share > _SATURATED_CPU_SHARE:
            why = f"sim's load generator used {load.cpu_share:.0%} of a core, and may itself have been too slow"
            return self.rule.unknown(self.subject, message, *evidence, why, **details | {"origin": Origin.SIM})
        return self.rule.failed(self.subject, message, *evidence, **details)


def _earlier_attempts(load: LoadFigures, noun: str) -> list[str]:
    attempts = enumerate(load.earlier, start=1)
    return [
        f"attempt {number}: {_describe_load(attempt, noun)}, but {shortage_in(attempt)}" for number, attempt in attempts
    ]


def _numbers(load: LoadFigures) -> dict[str, float]:
    return {
        "rate_per_s": round(load.acknowledged_per_s, 1),
        "p99_ms": round(load.p99_s * 1000, 1),
        "failed": float(load.failed),
    }


def _describe_load(load: LoadFigures, noun: str) -> str:
    if load.acknowledged:
        text = f"{load.acknowledged_per_s:.0f} {noun} a second, 99 % within {lasted(load.p99_s * 1000)}"
    else:
        text = f"No {noun}"
    if load.failed:
        text += f"; {load.failed} of {load.acknowledged + load.failed} failed"
    return text
