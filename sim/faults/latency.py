"""Added latency and jitter: each packet that arrives at a pod is delayed before the server receives it.

Packets are delayed one by one in user space (:mod:`sim.faults.packet_delay`), so the fault can be limited to
some peers. Where the kernel has no packet queues, it has no effect and reports why.
"""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from sim.errors import RigError, Unreachable
from sim.faults import netfilter, round_trip
from sim.faults.fault import ActiveFaultHandle, EffectCheck, FaultStep, fault_handle, heal_by
from sim.scenario import ScenarioContext
from sim.stacks.control import Control
from sim.stacks.undo import UndoStep

_SOURCE = (Path(__file__).parent / "packet_delay.py").read_text(encoding="utf-8")
_ENOUGH = 0.8
"""The share of the requested delay that a probe must measure; the rest allows for clock resolution and jitter."""
_EFFECT_DEADLINE_S = 15.0
LONGEST_DELAY_S = 58.0
"""With its jitter. The probe has to end within the minute that a command in a pod's network may take."""


@dataclass(frozen=True, slots=True)
class Latency:
    """Delays packets to ``servers`` by ``delay_s``, plus or minus up to ``jitter_s``.

    Applies to packets from ``peers``, or from everyone when none are named.
    """

    servers: tuple[str, ...]
    delay_s: float
    jitter_s: float = 0.0
    peers: tuple[str, ...] = ()
    name: str = "latency"

    @property
    def target(self) -> str:
        return ",".join(self.servers)

    def inject(self, context: ScenarioContext) -> ActiveFaultHandle:
        number = context.rng.randrange(1, 65_535)
        undo_steps = [
            UndoStep("network", server, ("python3", "-", "end", str(number)), _SOURCE) for server in self.servers
        ]
        return fault_handle(
            context,
            self.name,
            self.target,
            FaultStep(
                lambda control: self._slow_down(context, control, number),
                lambda control: self._slow(context, control, number),
                _EFFECT_DEADLINE_S,
            ),
            heal_by(undo_steps, lambda control: self._gone(control, number)),
            undo_steps,
        )

    def _slow_down(self, context: ScenarioContext, control: Control, number: int) -> None:
        for server in self.servers:
            peers = netfilter.addresses(context, tuple(peer for peer in self.peers if peer != server))
            argv = ("python3", "-", "hold", str(number), str(self.delay_s), str(self.jitter_s), server, *peers)
            code, output = control.in_network(server, argv, _SOURCE)
            if code != 0 or "ready" not in output:
                raise RigError(f"The kernel does not delay the packets of {server}.", evidence=output[-300:])

    def _slow(self, context: ScenarioContext, control: Control, number: int) -> EffectCheck:
        """Check on every pod that packets are held, and that a round trip takes at least the expected delay."""
        seen = True
        lines = []
        timeout_s = min(4 * self.delay_s + self.jitter_s, LONGEST_DELAY_S) + 1.0
        for server in self.servers:
            try:
                trip = round_trip.measure(control, context.plan, server, self.peers, timeout_s)
            except Unreachable as error:
                seen = False
                lines.append(f"{server}: {error.what}")
                continue
            held = self._held(control, server, number)
            seen = seen and held not in {"none", "held 0"} and trip.took_s >= _ENOUGH * (self.delay_s - self.jitter_s)
            lines.append(f"a connection {trip.route} took {trip.took_s * 1000:.0f} ms, {held}")
        return EffectCheck(seen, "; ".join(lines), {"delay_s": self.delay_s, "jitter_s": self.jitter_s})

    def _gone(self, control: Control, number: int) -> EffectCheck:
        left = [server for server in self.servers if self._held(control, server, number) != "none"]
        return EffectCheck(
            not left, f"packets still held on {', '.join(left)}" if left else "no packet is held any more"
        )

    @staticmethod
    def _held(control: Control, server: str, number: int) -> str:
        _, output = control.in_network(server, ("python3", "-", "look", str(number)), _SOURCE)
        return output.strip()
