"""Silences the connections that ``cut`` resets, as the loss of a node or of a load balancer's state does."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from functools import partial

from sim.manifests.discover.model import Workload
from sim.verify.checks.survives.clients.reconnects import SET_A_READ_TIMEOUT
from sim.verify.drills.drill import Attempt, Hit
from sim.verify.drills.faults import cut
from sim.verify.drills.faults.severing import by_pod, described, sever
from sim.verify.drills.faults.silent_connections import Silence
from sim.verify.events.connections import Severance
from sim.verify.observers.lasting_connections import Outgoing
from sim.verify.observers.sockets import address_and_port

_TABLE = "sim_silence"


def _silence(attempt: Attempt, client: Workload, connections: Collection[Outgoing]) -> Hit:
    """They stay silent until the applications have been judged. Raises RigError."""
    began_s = attempt.recorder.clock.now_s()
    silences = []
    for own in by_pod(connections):
        ports = sorted({int(address_and_port(connection.local)[1]) for connection in own})
        addresses = tuple(sorted({address_and_port(connection.remote)[0] for connection in own}))
        silence = Silence(platform=attempt.platform, table=_TABLE, pod=own[0].pod, ports=ports, addresses=addresses)
        attempt.until_judged.callback(silence.end)
        silence.begin()
        silences.append(silence)
    attempt.held[client.id] = silences
    return Hit(began_s, f"sim dropped all packets of {described(connections)}", is_over=lambda: True)


DRILL = replace(
    cut.DRILL,
    name="silence",
    option="silence",
    usual_turn_s=30,
    facts=replace(
        cut.DRILL.facts, when="its connections went silent", silences_connections=True, reconnect_fix=SET_A_READ_TIMEOUT
    ),
    does="Drops all packets of the lasting connections that the drill cut resets, while new ones work",
    inject=partial(sever, fault=_silence, how=Severance.SILENT),
)
