"""Forms the group from servers that have just started, as MySQL Shell's ``createCluster`` and ``addInstance`` do."""

from __future__ import annotations

import re
from collections.abc import Container, Sequence
from functools import partial

from sim.clock import Clock
from sim.documented.servers.live import EditFile
from sim.documented.servers.mysql_cluster.configuration import MEMBER
from sim.documented.servers.mysql_cluster.node import IS_JOINING, ONLINE, Node
from sim.documented.servers.mysql_cluster.router import metadata_sql
from sim.errors import Refused, RigError, Unreachable
from sim.support.waiting import wait_until
from sim.topology.plan.model import ServerSpec

_ONLINE_DEADLINE_S = 120.0
_JOINS_AT_START = re.compile(rb'("group_replication_start_on_boot"\s*:\s*\{\s*"Value"\s*:\s*)"ON"')


def prevent_futile_joins(nodes: Sequence[ServerSpec], exited: Container[str], edit: EditFile) -> None:
    """Keep the members from looking for their group if all have exited; :func:`form` then creates it again.

    They would try until they run out of memory.
    """
    members = [node for node in nodes if node.facts["role"] == MEMBER]
    if all(member.name in exited for member in members):
        for member in members:
            edit(member.name, f"{member.data_path}/mysqld-auto.cnf", partial(_JOINS_AT_START.sub, rb'\1"OFF"'))


def form(members: Sequence[Node], replicas: Sequence[Node], clock: Clock) -> None:
    """Does nothing while a node is not ready yet, or when the group is whole: it is called as each becomes ready."""
    try:
        if any(node.rows(IS_JOINING) for node in (*members, *replicas)):
            return
        states = [member.state() for member in members]
    except (Unreachable, Refused):
        return
    if not members or ONLINE in states:
        for member, state in zip(members, states, strict=True):
            if state == "OFFLINE":  # a resume was interrupted while it formed the group
                member.join()
        return
    first = _most_advanced(members)
    first.join(bootstrap=True)
    for member in members:
        # One by one: a group rejects a member while it admits another, and the next attempt comes 5 s later.
        if member is not first:
            member.join()
    for member in members:
        what = f"{member.spec.name} online in its group"
        next_step = f"sim logs {member.spec.name}"
        wait_until(partial(_unless_online, member), what, clock, deadline_s=_ONLINE_DEADLINE_S, next_step=next_step)
    first.admin.rows(metadata_sql())
    for replica in replicas:
        replica.follow(first.spec)


def _most_advanced(members: Sequence[Node]) -> Node:
    """The member that has the transactions of all. They differ in a stack that was started from a snapshot."""
    committed = {member.spec.name: member.transactions() for member in members}
    for member in members:
        if all(map(member.has, committed.values())):
            return member
    raise RigError(
        "No member of the MySQL group has the transactions of all others.",
        evidence=str(committed),
        next_step="start the stack without its old data",
    )


def _unless_online(member: Node) -> str | None:
    try:
        state = member.state()
    except Unreachable as error:
        return f"{error.what} {error.evidence}"
    return None if state == ONLINE else f"its state is {state}"
