"""A provider's failover that demotes the primary: open connections stay, and reject writes. New ones accept them."""

from __future__ import annotations

from sim.errors import SimError
from sim.manifests.discover.model import Workload
from sim.manifests.discover.supplied import is_supplied
from sim.support.wording import counted
from sim.verify.cluster.server_access import login_to
from sim.verify.drills.drill import Attempt, Drill, Hit, Hits
from sim.verify.drills.faults.dependency import select_in_turns
from sim.verify.drills.faults.failover import lasting_connections
from sim.verify.drills.survey import Survey
from sim.verify.events.drill_facts import DrillFacts


def _can_be_demoted(survey: Survey, workload: Workload) -> bool:
    """Whether it is a supplied server with lasting clients. The user's own fail over by themselves in other drills."""
    server = survey.server_of(workload)
    if not is_supplied(workload.id) or server is None or server.store.ledger is None:
        return False
    has_clients = any(not client.runs_to_completion for client in survey.clients_of(workload))
    return has_clients and server.store.ledger.access.demote_sessions is not None


def _demote(attempt: Attempt) -> Hits:
    return {workload.id: _demote_sessions(attempt, workload) for workload in attempt.workloads}


def _demote_sessions(attempt: Attempt, workload: Workload) -> Hit:
    """Makes the open connections read-only. They stay read-only until their clients have been judged."""
    platform, clock = attempt.platform, attempt.recorder.clock
    server = platform.servers_in(workload)[0]
    demote = server.store.ledger.access.demote_sessions if server.store.ledger else None
    try:
        connections = lasting_connections(platform, workload)
        if not connections or demote is None:
            return Hit.refused(clock.now_s(), "no application kept a connection to it open", left_out=True)
        began_s = clock.now_s()
        attempt.until_judged.enter_context(demote(login_to(platform, server)))
    except SimError as error:
        return Hit.refused(clock.now_s(), f"{error.what} {error.evidence}".strip())
    return Hit(began_s, f"{counted(len(connections), 'open connection')} became read-only", is_over=lambda: True)


DRILL = Drill(
    name="read-only failover",
    option="read-only",
    usual_turn_s=10,
    facts=DrillFacts(
        "its clients' connections became read-only",
        replaces_pod=False,
        stops_all_pods=True,
        reconnect_fix="Its old connection stayed open but rejected writes, as after a failover of Aurora that turns "
        "the primary into a replica. Close a connection after a read-only error (MySQL 1290, SQLSTATE 25006), or "
        "limit the connections' lifetime to less than 60 s.",
    ),
    does="Makes the open connections to a supplied server read-only, while new ones can write",
    suits=_can_be_demoted,
    select_targets=select_in_turns,
    inject=_demote,
    restarts_targets=False,
    tests_clients=True,
    hits_supplied_servers=True,
    writes_per_s=0.0,
    needs_own_nodes=True,
)
