"""Added latency and jitter: each packet that arrives at a pod is delayed before the server receives it.

Packets are delayed one by one in user space (:mod:`sim.actions.faults.packet_delay`), so the fault can be limited to
some peers. Where the kernel has no packet queues, it has no effect and reports why.
"""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from sim.actions.faults import netfilter
from sim.actions.faults.fault import ActiveFaultHandle, EffectCheck, Step, fault_handle, heal_by
from sim.backends.control import Control
from sim.backends.undo import UndoStep
from sim.errors import RigError
from sim.scenario import ScenarioContext
from sim.topology.plan.cluster import cluster_of, pod_of
from sim.topology.plan.model import Plan, ServerSpec
from sim.topology.policy.objects import Protocol
from sim.topology.policy.verdict import oracle_of

_SOURCE = (Path(__file__).parent / "packet_delay.py").read_text(encoding="utf-8")
_ENOUGH = 0.8
"""The share of the requested delay that a probe must measure; the rest allows for clock resolution and jitter."""
_EFFECT_DEADLINE_S = 15.0

# Measures how long a connection to the pod takes to open, in seconds, on the first port that accepts: network policies
# may block the others for this peer. Prints a message when no port accepts.
_CONNECT = """
import select, socket, sys, time
began_s, tried = time.monotonic(), []
for port in sys.argv[2].split(","):
    tried.append(socket.socket())
    tried[-1].setblocking(False)
    tried[-1].connect_ex((sys.argv[1], int(port)))
while tried and (left_s := began_s + float(sys.argv[3]) - time.monotonic()) > 0:
    for one in select.select([], tried, [], left_s)[1]:
        if not one.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            sys.exit(print(time.monotonic() - began_s))
        tried.remove(one)
print("no connection opened")
"""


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
            Step(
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
        """Check on every pod that a new connection from a peer takes at least the expected delay."""
        seen, told = True, []
        for server in self.servers:
            spec = context.plan.server(server)
            peer = self._measured_from(context.plan, spec)
            patience_s = str(self.delay_s * 4 + 1.0)
            ports = ",".join(str(port.number) for port in spec.ports)
            _, output = control.in_network(peer, ("python3", "-c", _CONNECT, spec.address, ports, patience_s))
            try:
                took_s = float(output)
            except ValueError:
                seen = False
                told.append(f"{server}: {output.strip()[-80:]}")
                continue
            seen = seen and took_s >= _ENOUGH * max(0.0, self.delay_s - self.jitter_s)
            told.append(f"a connection to {server} took {took_s * 1000:.0f} ms, {self._held(control, server, number)}")
        return EffectCheck(seen, "; ".join(told), {"delay_s": self.delay_s, "jitter_s": self.jitter_s})

    def _measured_from(self, plan: Plan, server: ServerSpec) -> str:
        """A delayed peer that network policies let connect to ``server``; any peer when they let none."""
        peers = [plan.server(name) for name in self.peers] or list(plan.pods)
        others = [peer for peer in peers if peer.name != server.name]
        oracle, target = oracle_of(cluster_of(plan)), pod_of(server)
        admitted = (
            peer.name
            for peer in others
            if any(oracle.decide(pod_of(peer), target, Protocol.TCP, port.number).allowed for port in server.ports)
        )
        return next(admitted, others[0].name)

    def _gone(self, control: Control, number: int) -> EffectCheck:
        left = [server for server in self.servers if self._held(control, server, number) != "none"]
        return EffectCheck(
            not left, f"packets still held on {', '.join(left)}" if left else "no packet is held any more"
        )

    @staticmethod
    def _held(control: Control, server: str, number: int) -> str:
        _, output = control.in_network(server, ("python3", "-", "look", str(number)), _SOURCE)
        return output.strip()
