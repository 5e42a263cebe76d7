"""Puts a fixed CPU load on the pods behind a Service, and follows what the rendered autoscaler does about it."""

from __future__ import annotations

import math

from sim.checks import operations as ops
from sim.cluster.control_plane.settings import AUTOSCALER_DOWNSCALE_WINDOW_S, AUTOSCALER_SYNC_S, METRICS_WINDOW_S
from sim.cluster.resources import DEPLOYMENTS, Object, Resource, name_of, namespace_of
from sim.documented.autoscaling.model import CPU, MEMORY
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.support.quantities import parse_quantity
from sim.support.waiting import poll, wait_until

from .checks.autoscaler import IDLE, LOADED, NO_AUTOSCALER
from .pods import container_of, largest_environment, ready_pods, selector_of, small, start, twin
from .scratch import DEADLINE_S, POLL_S, Scratch, scratch

_METRICS = Resource("metrics.k8s.io/v1beta1", "pods", "PodMetrics")
_AUTOSCALERS = Resource("autoscaling/v2", "horizontalpodautoscalers", "HorizontalPodAutoscaler")
_REQUESTS_MILLI = {CPU: 25, MEMORY: 1000 * 128 * 2**20}
_CALLS_PER_S = 10
_OVERLOAD = 1.5
"""The load in multiples of what the fewest replicas may take. Below 2, the formula decides the step, not its limit."""
_ARRIVED = 0.9
_SAMPLE_S = 2.0
_SHORT_S = 2 * METRICS_WINDOW_S
_SERVE = """import socket, sys, time
server = socket.create_server(("", int(sys.argv[1])))
while True:
    with server.accept()[0] as client:
        ends_s = time.process_time() + float(client.recv(32) or 0)
        while time.process_time() < ends_s: pass"""
_CALL = """import socket, sys, time
_, name, port, cpu_s, every_s = sys.argv
address, due_s = socket.gethostbyname(name), time.monotonic()
while True:
    due_s = max(due_s + float(every_s), time.monotonic() - 3)  # catch up after a stall, but not with a flood
    time.sleep(max(0, due_s - time.monotonic()))
    try:
        with socket.create_connection((address, int(port)), timeout=1) as server: server.send(cpu_s.encode())
    except OSError as error:
        print(error, flush=True)"""


def follow_autoscaler(context: ScenarioContext) -> None:
    with scratch(context, largest_environment(context.topology)) as place:
        autoscaler = max(place.of_kind(_AUTOSCALERS.kind), key=lambda each: each["spec"]["minReplicas"])
        spec = autoscaler["spec"]
        rendered = place.named("Deployment", spec["scaleTargetRef"]["name"])
        port = container_of(rendered)["ports"][0]["containerPort"]
        servers = small(context, rendered, _SERVE, str(port))
        servers["spec"]["replicas"] = spec["minReplicas"]
        container_of(servers)["resources"]["requests"] = {key: f"{value}m" for key, value in _REQUESTS_MILLI.items()}
        container_of(servers)["readinessProbe"] = {"tcpSocket": {"port": port}, "periodSeconds": 2}
        place.open([place.namespace])
        place.create([place.named("Service", name_of(rendered))])
        start(place, [servers])
        load_milli = _OVERLOAD * spec["minReplicas"] * _REQUESTS_MILLI[CPU] * _targets(autoscaler)[CPU] / 100
        load = _load(place, rendered, load_milli)
        start(place, [load])
        _wait_for_load(context, servers, load_milli)
        _see_plateau(context, servers, autoscaler, LOADED, _SHORT_S, control=NO_AUTOSCALER)
        place.create([autoscaler])
        _see_first_step(context, autoscaler)
        _see_plateau(context, servers, autoscaler, LOADED, AUTOSCALER_DOWNSCALE_WINDOW_S + 2 * AUTOSCALER_SYNC_S)
        place.delete([load])
        fewest = spec["minReplicas"]
        poll(lambda: _replicas(context, servers) <= fewest, context.clock, deadline_s=DEADLINE_S, poll_s=_SAMPLE_S)
        _see_plateau(context, servers, autoscaler, IDLE, _SHORT_S)


def _targets(autoscaler: Object) -> dict[str, int]:
    resources = (each["resource"] for each in autoscaler["spec"]["metrics"])
    return {each["name"]: each["target"]["averageUtilization"] for each in resources}


def _bounds(autoscaler: Object) -> Object:
    spec = autoscaler["spec"]
    return {"min_replicas": spec["minReplicas"], "max_replicas": spec["maxReplicas"], "targets": _targets(autoscaler)}


def _load(place: Scratch, rendered: Object, load_milli: float) -> Object:
    """One pod whose calls each cost the same CPU time, however many pods share them."""
    port = place.named("Service", name_of(rendered))["spec"]["ports"][0]["port"]
    arguments = (name_of(rendered), str(port), f"{load_milli / 1000 / _CALLS_PER_S:.6f}", str(1 / _CALLS_PER_S))
    found = twin(small(place.context, rendered, _CALL, *arguments), "load")
    found["spec"]["replicas"] = 1
    return found


def _wait_for_load(context: ScenarioContext, servers: Object, load_milli: float) -> None:
    def missing() -> str | None:
        used = sum(_sample(context, servers).get(CPU, ()))
        return None if used >= _ARRIVED * load_milli else f"they use {used}m of {load_milli:.0f}m"

    wait_until(
        missing,
        "The metrics API shows the load on the pods",
        context.clock,
        deadline_s=DEADLINE_S,
        poll_s=_SAMPLE_S,
        next_step="sim cluster status",
    )


def _see_first_step(context: ScenarioContext, autoscaler: Object) -> None:
    """Its status has the utilisation from which the controller computed the step, so the model gets the same input."""
    api = context.cluster.api
    status = poll(
        lambda: (api.get(_AUTOSCALERS, namespace_of(autoscaler), name_of(autoscaler)) or {}).get("status", {}),
        context.clock,
        deadline_s=DEADLINE_S,
        satisfied=lambda found: "lastScaleTime" in found,
        poll_s=POLL_S,
    )
    measured = [each["resource"] for each in status.get("currentMetrics") or () if "resource" in each]
    context.record(
        ops.SCALING_STEP,
        name_of(autoscaler),
        Outcome.OK,
        current=status.get("currentReplicas", 0),
        desired=status.get("desiredReplicas", 0),
        percents={each["name"]: each["current"]["averageUtilization"] for each in measured},
        message="; ".join(each.get("message", "") for each in status.get("conditions", ())),
        **_bounds(autoscaler),
    )


def _see_plateau(
    context: ScenarioContext, servers: Object, autoscaler: Object, phase: str, steady_s: float, *, control: str = ""
) -> None:
    """Sample the pods' usage until their number has been the same for ``steady_s``."""
    samples: list[tuple[float, dict[str, list[int]]]] = []

    def is_steady() -> bool:
        sample = _sample(context, servers)
        if not sample or (samples and len(sample[CPU]) != len(samples[0][1][CPU])):
            samples.clear()
        if sample:
            samples.append((context.clock.now_s(), sample))
        return bool(samples) and samples[-1][0] - samples[0][0] >= steady_s

    steady = poll(is_steady, context.clock, deadline_s=DEADLINE_S + steady_s, poll_s=_SAMPLE_S)
    context.record(
        ops.SCALING_PLATEAU,
        name_of(servers),
        Outcome.OK if steady else Outcome.INDETERMINATE,
        actor="rig",
        control=control,
        phase=phase,
        requests_milli=_REQUESTS_MILLI,
        usage_milli=[sample for _, sample in samples],
        **_bounds(autoscaler),
    )


def _replicas(context: ScenarioContext, servers: Object) -> int:
    live = context.cluster.api.get(DEPLOYMENTS, namespace_of(servers), name_of(servers))
    return int(live["spec"]["replicas"]) if live else 0


def _sample(context: ScenarioContext, servers: Object) -> dict[str, list[int]]:
    """Resource → each pod's usage; empty unless all replicas are ready and measured."""
    metrics = context.cluster.api.items(_METRICS, namespace_of(servers), labelSelector=selector_of(servers))
    usage = {name_of(each): each["containers"][0]["usage"] for each in metrics if each["containers"]}
    ready = [name_of(pod) for pod in ready_pods(context, servers)]
    if len(ready) != _replicas(context, servers) or not usage.keys() >= set(ready):
        return {}
    return {resource: [_thousandths(usage[pod][resource]) for pod in ready] for resource in _REQUESTS_MILLI}


def _thousandths(quantity: str) -> int:
    """Rounded up, as Kubernetes does. The metrics API gives CPU in nanocores."""
    return math.ceil(1000 * parse_quantity(quantity))
