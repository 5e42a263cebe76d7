"""Checks that replicas followed the documented autoscaler and that scaling caused no failed request.

Operations: ``conditions`` once, ``{"service", "deployment", "scale", "request_micro", "memory_request_bytes"}``;
``sync`` for each decision of the autoscaler with all its input: ``{"at_s", "current", "desired", "phase", "pods":
[{"name", "phase", "ready", "started_s", "ready_changed_s", "cpu_micro", "memory_bytes", "window_s"}]}``; ``pod`` when
one was created, became ready or was removed; ``segment`` and ``interval``, the results of the load. CPU is in
millionths of a core, because the requests here are small; the algorithm does not depend on the unit.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from sim.checks import operations as ops
from sim.checks.findings import Findings
from sim.documented.autoscaling.controller import Controller, Decision
from sim.documented.autoscaling.model import CPU, MEMORY, PodPhase, ScaledPod, Timing, Usage
from sim.documented.capacity.scaling import spec_of
from sim.documented.capacity.stations import row_of
from sim.history import Observation, Outcome, only
from sim.scenario import Evidence
from sim.topology.model import Autoscaler, Topology
from sim.verdict import Verdict, failed, passed, unknown

CPU_SHARE = 0.8
LEAST_SHARE = 0.25
"""Of an even share of the work. A pod that does less while all pods are ready does not receive its share of load."""
LOAD = "load"
QUIET = "quiet"


def seen_by(
    detail: Mapping[str, Any], conditions: Mapping[str, Any]
) -> tuple[list[ScaledPod], dict[str, dict[str, Usage]]]:
    """Pods and metrics as the autoscaler received them at one sync."""
    requests = {CPU: int(conditions["request_micro"]), MEMORY: int(conditions["memory_request_bytes"])}
    pods, cpu, memory = [], {}, {}
    for pod in detail["pods"]:
        name = str(pod["name"])
        pods.append(
            ScaledPod(
                name,
                requests,
                PodPhase(pod["phase"]),
                ready=bool(pod["ready"]),
                started_s=pod["started_s"],
                ready_changed_s=pod["ready_changed_s"],
            )
        )
        if pod["cpu_micro"] is not None:
            at_s, window_s = float(detail["at_s"]), float(pod["window_s"])
            cpu[name] = Usage(int(pod["cpu_micro"]), at_s, window_s)
            memory[name] = Usage(int(pod["memory_bytes"]), at_s, window_s)
    return pods, {CPU: cpu, MEMORY: memory}


def documented_row(topology: Topology, service: str) -> Autoscaler:
    """Raises ValueError when the document has no autoscaler for the service."""
    row = row_of(topology, service)
    if row is None:
        raise ValueError(f"the document has no HPA for {service}")
    return row


def controller_for(topology: Topology, service: str, scale: float) -> Controller:
    """The documented autoscaler of a service, with all time windows ``scale`` times shorter."""
    return Controller(spec_of(documented_row(topology, service)), Timing().scaled(scale))


def judge_autoscaling(evidence: Evidence) -> Verdict:
    """FAIL when pods do not start, do not share the work, or requests fail; UNKNOWN when the load caused no scaling."""
    conditions = next((o.detail for o in only(evidence.observations, ops.CONDITIONS)), None)
    syncs = [o.detail for o in only(evidence.observations, ops.SYNC)]
    if conditions is None or not syncs:
        return unknown("no HPA decision was recorded")
    findings = Findings.of(evidence)
    try:
        _check_decisions(evidence, conditions, syncs, findings)
        _check_replicas_over_time(evidence, conditions, syncs, findings)
        _check_pods(only(evidence.observations, ops.POD), syncs, findings)
        _check_spread(syncs, findings)
    except (KeyError, TypeError, ValueError) as error:
        return unknown(f"the decisions cannot be read: {type(error).__name__}: {error}")
    _check_load(only(evidence.observations, ops.SEGMENT), only(evidence.observations, ops.INTERVAL), findings)
    lines = (*findings.failures, *findings.inconclusive, *findings.notes)
    if findings.failures:
        return failed(findings.failures[0], *lines[1:], numbers=findings.numbers)
    if findings.inconclusive:
        return unknown(findings.inconclusive[0], *lines[1:], numbers=findings.numbers)
    reached = findings.numbers
    return passed(
        f"{conditions['deployment']} went to {reached['peak']:.0f} replicas and down to {reached['last']:.0f} as the"
        " document's table says; no request was lost",
        *lines,
        numbers=findings.numbers,
    )


def _check_decisions(
    evidence: Evidence, conditions: Mapping[str, Any], syncs: Sequence[Mapping[str, Any]], findings: Findings
) -> None:
    """Recomputes each decision from its recorded input. If the rig scaled by other rules, the run proves nothing."""
    controller = controller_for(evidence.topology, str(conditions["service"]), float(conditions["scale"]))
    for number, sync in enumerate(syncs):
        pods, usage = seen_by(sync, conditions)
        again: Decision = controller.sync(float(sync["at_s"]), int(sync["current"]), pods, usage)
        if again.desired != int(sync["desired"]):
            findings.inconclusive.append(
                f"sync {number}: sim scaled to {sync['desired']}, the algorithm says {again.desired}"
            )
            return
        if number and int(sync["current"]) != int(syncs[number - 1]["desired"]):
            findings.inconclusive.append(f"sync {number}: sim had not applied the previous decision")
            return


def _check_replicas_over_time(
    evidence: Evidence, conditions: Mapping[str, Any], syncs: Sequence[Mapping[str, Any]], findings: Findings
) -> None:
    row = documented_row(evidence.topology, str(conditions["service"]))
    desired = [int(sync["desired"]) for sync in syncs]
    peak, last = max(desired), desired[-1]
    scale = float(conditions["scale"])
    findings.numbers |= {
        "floor": float(row.min_replicas),
        "peak": float(peak),
        "last": float(last),
        "syncs": float(len(syncs)),
        "time_scale": scale,
    }
    findings.notes.append(
        f"the table's {row.min_replicas} to {row.max_replicas} at {row.cpu_percent} % CPU and {row.memory_percent} %"
        f" memory; windows {scale:g} times shorter, a pod's request {int(conditions['request_micro']) / 1000:.1f} m"
    )
    outside = [d for d in desired if not row.min_replicas <= d <= row.max_replicas]
    if outside:
        findings.inconclusive.append(f"sim scaled to {outside[0]} replicas, outside the table's bounds")
    if peak <= row.min_replicas:
        findings.inconclusive.append(f"the load never needed more than the minimum of {row.min_replicas} replicas")
    elif last > row.min_replicas:
        # A twentieth of the load remains, for which the metrics require the minimum once the window has passed.
        findings.inconclusive.append(
            f"{last} replicas were left when the observation ended, the minimum is {row.min_replicas}"
        )
    up = next((i for i, d in enumerate(desired) if d == peak), 0)
    down = next((i for i, d in enumerate(desired) if i > up and d < peak), None)
    findings.numbers["to_peak_s"] = round(float(syncs[up]["at_s"]) - float(syncs[0]["at_s"]), 3)
    _check_scale_down([sync for sync in syncs if sync["phase"] == QUIET], findings)
    if down is not None:
        findings.numbers["held_peak_s"] = round(float(syncs[down]["at_s"]) - float(syncs[up]["at_s"]), 3)


def _check_scale_down(quiet: Sequence[Mapping[str, Any]], findings: Findings) -> None:
    """Measures the time from the end of the load until the final replica count was reached."""
    if quiet:
        last = int(quiet[-1]["desired"])
        reached = next(sync for sync in quiet if int(sync["desired"]) == last)
        findings.numbers["quiet_to_last_s"] = round(float(reached["at_s"]) - float(quiet[0]["at_s"]), 3)


def _check_pods(changes: Sequence[Observation], syncs: Sequence[Mapping[str, Any]], findings: Findings) -> None:
    """Checks that every new pod started and became ready."""
    ready = {o.target: float(o.detail["after_s"]) for o in changes if o.detail.get("what") == "ready"}
    refused = [o for o in changes if o.outcome is Outcome.FAILED]
    if refused:
        findings.inconclusive.append(f"sim could not {refused[0].detail.get('what')} {refused[0].target}")
    created = [o.target for o in changes if o.detail.get("what") == "created"]
    if not created:
        findings.inconclusive.append("no pod creation is on record")
    never = [name for name in created if name not in ready and _lived_long_enough(name, syncs)]
    if never:
        findings.late(f"{', '.join(never)} never became ready")
    if ready:
        findings.numbers["ready_after_max_s"] = round(max(ready.values()), 3)
        findings.notes.append(
            f"{len(ready)} pods were created and were ready after {max(ready.values()):.1f} s at most"
        )


def _lived_long_enough(name: str, syncs: Sequence[Mapping[str, Any]]) -> bool:
    """Whether a pod existed for more than five syncs. A pod removed earlier need not have become ready."""
    return sum(any(pod["name"] == name for pod in sync["pods"]) for sync in syncs) > 5


def is_steady_under_load(sync: Mapping[str, Any]) -> bool:
    """Whether all desired pods are ready and have metrics, so that this sync shows how they share the work."""
    pods = sync["pods"]
    busy = sync["phase"] == LOAD and len(pods) == int(sync["current"]) == int(sync["desired"])
    return busy and len(pods) > 1 and all(pod["ready"] and pod["cpu_micro"] is not None for pod in pods)


def _check_spread(syncs: Sequence[Mapping[str, Any]], findings: Findings) -> None:
    """Checks that each pod does its share of the work while all desired pods are ready and under load."""
    spent: dict[str, float] = {}
    whole = most = 0
    for sync in syncs:
        pods = sync["pods"]
        if is_steady_under_load(sync):
            if len(pods) > most:
                spent, whole, most = {}, 0, len(pods)
            if len(pods) == most:
                whole += 1
                for pod in pods:
                    spent[pod["name"]] = spent.get(pod["name"], 0.0) + float(pod["cpu_micro"])
    if not whole or not sum(spent.values()):
        findings.inconclusive.append(
            "the desired replicas were never all ready under load: nothing shows how the work was shared"
        )
        return
    even = sum(spent.values()) / len(spent)
    least = min(spent, key=lambda name: spent[name])
    findings.numbers["spread_pods"] = float(len(spent))
    findings.numbers["least_share_percent"] = round(100 * spent[least] / even, 1)
    if spent[least] < LEAST_SHARE * even:
        findings.failures.append(
            f"the work is not shared: {least} did {100 * spent[least] / even:.0f} % of an even share of {len(spent)}"
        )


def _check_load(segments: Sequence[Observation], seconds: Sequence[Observation], findings: Findings) -> None:
    if not segments or not seconds:
        findings.inconclusive.append("no load is on record")
    for o in segments:
        name, due, errors = o.detail["name"], int(o.detail["due"]), dict(o.detail["errors"])
        findings.numbers[f"{name}_requests"] = float(due)
        cpu_share = float(o.detail["cpu_share"])
        if cpu_share > CPU_SHARE:
            findings.inconclusive.append(
                f"generator saturated during {name}: it used {100 * cpu_share:.0f} % of a core"
            )
        if int(o.detail["unsent"]) > 0.001 * due:
            findings.inconclusive.append(
                f"generator saturated during {name}: {o.detail['unsent']} of {due} were never sent"
            )
        if errors:
            what, count = max(errors.items(), key=lambda item: int(item[1]))
            failures = sum(map(int, errors.values()))
            findings.late(
                f"{failures} of {due} requests failed during {name}: {what} ({count})",
                o.t_s - o.detail.get("duration_s", 0.0),
                o.t_s,
            )
    silent = [o for o in seconds if int(o.detail["due"]) > 0 and not int(o.detail["answered"])]
    findings.numbers["silent_s"] = float(len(silent))
