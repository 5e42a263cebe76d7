"""The table of faults by name: the options of each, and how it is created from them."""

from __future__ import annotations

import difflib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial

from sim.errors import BadInput
from sim.faults.bandwidth import Bandwidth
from sim.faults.cpu_squeeze import CpuSqueeze
from sim.faults.crash_loop import CrashLoop
from sim.faults.disk_full import DiskFull
from sim.faults.drain import Drain
from sim.faults.fault import Fault
from sim.faults.kill import Kill
from sim.faults.latency import LONGEST_DELAY_S, Latency
from sim.faults.loss import Loss
from sim.faults.memory_squeeze import MemorySqueeze
from sim.faults.partition import Partition
from sim.faults.pause import Pause
from sim.faults.restart import Restart
from sim.faults.rolling import Rolling
from sim.faults.terminate import Terminate
from sim.faults.together import Together
from sim.faults.zone_loss import ZoneLoss
from sim.topology.cluster import DisruptionBudget
from sim.topology.model import Topology
from sim.topology.plan.model import Plan
from sim.topology.plan.resolver import fault_targets
from sim.topology.plan.zones import zones

Ready = Callable[[str], bool]

_RANGES: Mapping[str, tuple[float, float, str]] = {
    "delay_s": (0, LONGEST_DELAY_S, f"0s to {LONGEST_DELAY_S:g}s"),
    "jitter_s": (0, LONGEST_DELAY_S, f"0s to {LONGEST_DELAY_S:g}s"),
    "percent": (0.01, 100, "above 0, up to 100"),
    "rate_bytes_per_s": (1, 2**30, "1 to 1Gi"),
    "cores": (0.01, 1024, "at least 0.01"),
    "share": (0, 1024, "above 0"),
}
"""Option → the lowest and highest value that can be injected and proved, and their wording."""


@dataclass(frozen=True, slots=True)
class FaultRequest:
    """A requested fault.

    ``targets`` and ``against`` are server names; for a zone fault, ``targets`` is the zone. ``options`` by name:
    ``delay_s``, ``jitter_s``, ``percent``, ``rate_bytes_per_s``, ``cores``, ``share``, ``one_way``.
    """

    fault: str
    targets: tuple[str, ...]
    against: tuple[str, ...] = ()
    options: Mapping[str, float] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class FaultKind:
    """One kind of fault. ``options`` has their defaults; ``stays``: it can outlast the process that injected it."""

    summary: str
    make: Callable[[FaultRequest, Plan, Topology, Ready], Fault]
    options: Mapping[str, float] = field(default_factory=dict)
    takes_peers: bool = False
    of_zone: bool = False
    stays: bool = True
    needs_duration: bool = False
    """It does not stay, and would not end by itself either."""


def _each(make: Callable[[str, Callable[[], bool]], Fault]) -> Callable[[FaultRequest, Plan, Topology, Ready], Fault]:
    """Apply the same fault to every target."""

    def made(ask: FaultRequest, _plan: Plan, _topology: Topology, ready: Ready) -> Fault:
        faults = tuple(make(target, partial(ready, target)) for target in ask.targets)
        return faults[0] if len(faults) == 1 else Together(faults, ask.fault)

    return made


def _partition(ask: FaultRequest, plan: Plan, _topology: Topology, _ready: Ready) -> Fault:
    others = ask.against or tuple(s.name for s in plan.pods if s.name not in ask.targets and s.address)
    if not others:
        raise BadInput(
            "No pod is left on the other side of the partition.",
            next_step="name fewer targets; loss --percent 100 also cuts off the host",
        )
    return Partition(ask.targets, others, one_way=bool(ask.options["one_way"]))


def _latency(ask: FaultRequest, _plan: Plan, _topology: Topology, _ready: Ready) -> Fault:
    if ask.options["delay_s"] + ask.options["jitter_s"] > LONGEST_DELAY_S:
        raise BadInput(
            f"--delay and --jitter add up to more than {LONGEST_DELAY_S:g} s.",
            next_step="loss --percent 100, for no answer",
        )
    return Latency(ask.targets, ask.options["delay_s"], ask.options["jitter_s"], ask.against)


def _zone_loss(ask: FaultRequest, plan: Plan, topology: Topology, ready: Ready) -> Fault:
    return ZoneLoss(ask.targets[0], zones(plan, topology.spread)[ask.targets[0]], ready)


def _drain(ask: FaultRequest, plan: Plan, topology: Topology, ready: Ready) -> Fault:
    return Drain(ask.targets[0], zones(plan, topology.spread)[ask.targets[0]], budgets(topology), ready)


def budgets(topology: Topology) -> Mapping[str, DisruptionBudget]:
    """Application → its disruption budget (section 12)."""
    apps = {**{key: service.name for key, service in topology.services.items()}, "gateway": topology.gateway.name}
    return {apps[budget.service]: budget for budget in topology.disruption_budgets}


FAULTS: Mapping[str, FaultKind] = {
    "kill": FaultKind("kill -9 the process", _each(Kill)),
    "stop": FaultKind("stop it with SIGTERM", _each(Terminate)),
    "restart": FaultKind("stop it with SIGTERM and restart it immediately", _each(Restart), stays=False),
    "hang": FaultKind(
        "freeze its processes", lambda ask, _p, _t, _r: _together(ask, [Pause(t, name=ask.fault) for t in ask.targets])
    ),
    "crash-loop": FaultKind("kill it after every restart", _each(CrashLoop), stays=False, needs_duration=True),
    "zone-loss": FaultKind("kill every pod of a zone", _zone_loss, of_zone=True),
    "drain": FaultKind("evict a zone's pods as far as their PDBs allow", _drain, of_zone=True),
    "rolling-restart": FaultKind(
        "restart the pods one by one", lambda ask, _p, _t, ready: Rolling(ask.targets, ready), stays=False
    ),
    "image-change": FaultKind(
        "change the pods' image one by one",
        lambda ask, _p, _t, ready: Rolling(ask.targets, ready, change_image=True, name="rolling image change"),
    ),
    "partition": FaultKind("drop packets between pods", _partition, {"one_way": 0.0}, takes_peers=True),
    "loss": FaultKind(
        "drop a share of packets",
        lambda ask, _p, _t, _r: Loss(ask.targets, ask.options["percent"], ask.against),
        {"percent": 5.0},
        takes_peers=True,
    ),
    "latency": FaultKind("delay incoming packets", _latency, {"delay_s": 0.2, "jitter_s": 0.0}, takes_peers=True),
    "bandwidth": FaultKind(
        "drop packets above a rate",
        lambda ask, _p, _t, _r: Bandwidth(ask.targets, round(ask.options["rate_bytes_per_s"]), ask.against),
        {"rate_bytes_per_s": 100_000.0},
        takes_peers=True,
    ),
    "cpu": FaultKind(
        "lower its CPU limit",
        lambda ask, _p, _t, _r: _together(ask, [CpuSqueeze(t, ask.options["cores"]) for t in ask.targets]),
        {"cores": 0.05},
    ),
    "memory": FaultKind(
        "lower its memory limit to just above its usage",
        lambda ask, _p, _t, ready: _together(
            ask, [MemorySqueeze(t, partial(ready, t), ask.options["share"]) for t in ask.targets]
        ),
        {"share": 1.05},
    ),
    "disk-full": FaultKind("fill its volume", _each(lambda target, _: DiskFull(target))),
}


def _needs_manifests(ask: FaultRequest, *_: object) -> Fault:
    raise BadInput(
        f"{ask.fault} needs a stack of your own manifests.", next_step="sim up PATH; here, stop or partition"
    )


DRILL_FAULTS: Mapping[str, FaultKind] = {
    "outage": FaultKind("refuse and reset its clients' connections", _needs_manifests),
    "429": FaultKind("replace a host's canned answers with 429", _needs_manifests, stays=False, needs_duration=True),
    "503": FaultKind("replace a host's canned answers with 503", _needs_manifests, stays=False, needs_duration=True),
    "failover": FaultKind("silence its clients' open connections", _needs_manifests),
    "read-only": FaultKind(
        "make a supplied server's open connections read-only", _needs_manifests, stays=False, needs_duration=True
    ),
    "cut": FaultKind("reset an application's lasting connections", _needs_manifests, stays=False),
    "silence": FaultKind("silence an application's lasting connections", _needs_manifests),
    "delete": FaultKind("delete one of its pods", _needs_manifests, stays=False),
    "rollout": FaultKind("replace its pods by its update strategy", _needs_manifests, stays=False),
    "full-stop": FaultKind("stop all pods of a StatefulSet at once", _needs_manifests, stays=False),
    "cold-start": FaultKind("stop them, and start the applications first", _needs_manifests, stays=False),
    "power-loss": FaultKind("kill it, and drop what it has not synced", _needs_manifests, stays=False),
}
"""Those that only the drills of ``sim verify`` have. A stack of manifests gives each its ``make``."""
ALL_FAULTS = {**FAULTS, **DRILL_FAULTS}


def _together(ask: FaultRequest, faults: Sequence[Fault]) -> Fault:
    return faults[0] if len(faults) == 1 else Together(tuple(faults), ask.fault)


def make_fault(
    ask: FaultRequest, plan: Plan, topology: Topology, ready: Ready, kinds: Mapping[str, FaultKind] = ALL_FAULTS
) -> Fault:
    """Create the requested fault. Raises BadInput for an unknown name, or an option that the fault does not use."""
    kind = kind_of(ask.fault, kinds)
    for name, value in ask.options.items():
        if name not in kind.options:
            raise BadInput(f"{_spelt(name)} would change nothing about {ask.fault}.", next_step=f"omit {_spelt(name)}")
        _check_range(name, value)
    if ask.against and not kind.takes_peers:
        raise BadInput(f"--against would change nothing about {ask.fault}.", next_step="omit --against")
    chosen = FaultRequest(
        ask.fault,
        _zone(ask, plan, topology) if kind.of_zone else fault_targets(ask.targets, plan),
        fault_targets(ask.against, plan),
        {**kind.options, **ask.options},
    )
    if both := set(chosen.targets) & set(chosen.against):
        raise BadInput(f"{', '.join(sorted(both))} cannot be on both sides.", next_step="name it once")
    return kind.make(chosen, plan, topology, ready)


def _check_range(option: str, value: float) -> None:
    if option in _RANGES:
        lowest, highest, wording = _RANGES[option]
        if not lowest <= value <= highest:  # NaN fails this comparison, too
            raise BadInput(f"{_spelt(option)} {value:g} is out of range.", next_step=wording)


def kind_of(name: str, kinds: Mapping[str, FaultKind] = ALL_FAULTS) -> FaultKind:
    """Raises BadInput that suggests similar names."""
    name = "hang" if name == "pause" else name  # its name in release 0.7.0, and that of its class
    if name not in kinds:
        near = difflib.get_close_matches(name, kinds, n=3) or kinds
        raise BadInput(f"No fault is called {name!r}.", next_step=f"one of {', '.join(near)}")
    return kinds[name]


def servers_hit(names: Sequence[str], plan: Plan, topology: Topology) -> frozenset[str]:
    """The servers that any fault with these targets may hit, in a zone or by name. Raises BadInput for other names."""
    by_zone = zones(plan, topology.spread)
    found: set[str] = set()
    for name in names:
        zone = name.strip().lower()
        found.update(by_zone[zone] if zone in by_zone else fault_targets([name], plan))
    return frozenset(found)


def _zone(ask: FaultRequest, plan: Plan, topology: Topology) -> tuple[str, ...]:
    found = zones(plan, topology.spread)
    named = tuple(name.strip().lower() for name in ask.targets)
    if len(named) != 1 or named[0] not in found:
        raise BadInput(f"{ask.fault} takes one zone.", next_step=f"one of {', '.join(found)}")
    if not found[named[0]]:
        raise BadInput(f"No pod of this stack is in {named[0]}.", next_step="another zone")
    return named


def _spelt(option: str) -> str:
    return "--" + option.removesuffix("_s").removesuffix("_bytes_per").replace("_", "-")
