"""The API server goes away for some applications, as during an upgrade of the control plane."""

from __future__ import annotations

from collections.abc import Collection
from contextlib import ExitStack, suppress
from dataclasses import replace

from sim.cluster.resources import Object
from sim.errors import RigError
from sim.faults.netfilter import NftablesRule, creation_script, deletion_script
from sim.manifests.discover.model import Workload
from sim.verify.cluster.deployed import Deployed
from sim.verify.drills.drill import Attempt, Hit, Hits
from sim.verify.drills.faults import cut
from sim.verify.drills.faults.dependency import run_in_network
from sim.verify.drills.faults.holding import MIN_FAULT_DURATION_S
from sim.verify.drills.faults.severing import by_pod, sever
from sim.verify.events.connections import Severance
from sim.verify.observers.lasting_connections import API_SERVER, Outgoing
from sim.verify.observers.sockets import address_and_port

_TABLE = "sim_api_outage"
_REFUSE = "tcp flags & (syn|ack) == syn reject with tcp reset"


def _remove_rules(platform: Deployed, pod: Object) -> None:
    with suppress(RigError):  # the pod has been replaced, and its rules went with it
        run_in_network(platform, pod, ("nft", "-f", "-"), deletion_script(_TABLE))


def _take_away(attempt: Attempt) -> Hits:
    platform = attempt.platform
    with ExitStack() as rules:

        def refuse_and_reset(attempt: Attempt, client: Workload, connections: Collection[Outgoing]) -> Hit:
            for own in by_pod(connections):
                refusal = NftablesRule("output", (address_and_port(own[0].remote)[0],), _REFUSE)
                rules.callback(_remove_rules, platform, own[0].pod)
                run_in_network(platform, own[0].pod, ("nft", "-f", "-"), creation_script(_TABLE, [refusal]))
            return cut.reset(attempt, client, connections)

        def let_it_last() -> None:
            attempt.recorder.clock.sleep_s(MIN_FAULT_DURATION_S)
            rules.close()

        return sever(attempt, refuse_and_reset, Severance.REFUSED, only_peer=API_SERVER, then=let_it_last)


DRILL = replace(
    cut.DRILL,
    name="API server outage",
    option="api-outage",
    usual_turn_s=20,
    facts=replace(cut.DRILL.facts, when="the API server refused it"),
    does="Resets its lasting connections to the API server, and refuses new ones for 7 s",
    suits=lambda survey, workload: API_SERVER in survey.lasting_peers.get(workload.id, ()),
    inject=_take_away,
)
