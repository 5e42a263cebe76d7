"""Resets an application's lasting connections to other applications, the API server and servers without a ledger."""

from __future__ import annotations

from collections.abc import Collection
from functools import partial

from sim.manifests.discover.model import Workload
from sim.verify.drills.drill import Attempt, Drill, Hit, all_pods
from sim.verify.drills.faults.severing import by_pod, described, sever
from sim.verify.drills.faults.silent_connections import close_at_client
from sim.verify.events.connections import Severance
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.observers.lasting_connections import LastingConnections, Outgoing
from sim.verify.observers.sockets import address_and_port


def reset(attempt: Attempt, client: Workload, connections: Collection[Outgoing]) -> Hit:
    began_s = attempt.recorder.clock.now_s()
    for own in by_pod(connections):
        close_at_client(attempt.platform, own[0].pod, [address_and_port(connection.local)[1] for connection in own])
    if LastingConnections(attempt.platform).look([client]).intersection(connections):
        return Hit.refused(began_s, "this kernel cannot close a connection from outside", left_out=True)
    return Hit(began_s, f"sim reset {described(connections)}", is_over=lambda: True)


DRILL = Drill(
    name="cut",
    option="cut",
    usual_turn_s=10,
    facts=DrillFacts("its connections were cut", replaces_pod=False, stops_all_pods=True, cuts_connections=True),
    does="Resets its lasting connections to other applications, the API server, and servers that sim has no client for",
    suits=lambda survey, workload: workload.id in survey.lasting_peers,
    select_targets=all_pods,
    inject=partial(sever, fault=reset, how=Severance.RESET),
    restarts_targets=False,
    tests_clients=True,
    writes_per_s=0.0,
    needs_own_nodes=True,
)
