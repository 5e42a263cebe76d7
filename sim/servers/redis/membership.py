"""Reads the nodes' reports: which shards the cluster has, whether it is complete, and how empty nodes join it."""

from __future__ import annotations

import binascii
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

SLOTS = 16_384
Command = tuple[str, tuple[str | int, ...]]
"""(node, arguments of ``CLUSTER``)."""

_NOT_WORKING = frozenset({"fail", "fail?", "handshake", "noaddr"})
_FIRST_SLOT_FIELD = 8


@dataclass(frozen=True, slots=True)
class Member:
    """One line of ``CLUSTER NODES``. ``master_id`` is empty for a master."""

    id: str
    address: str
    flags: frozenset[str]
    master_id: str
    epoch: int
    slots: tuple[range, ...]

    @property
    def has_no_role(self) -> bool:
        return not self.master_id and not self.slots


@dataclass(frozen=True, slots=True)
class NodeReport:
    """What one node says. ``accepts_writes``: its ``cluster_state`` is ok. ``synced``: its link to its master is up."""

    name: str
    members: tuple[Member, ...]
    accepts_writes: bool
    synced: bool
    keys: int

    @property
    def own(self) -> Member:
        return next(member for member in self.members if "myself" in member.flags)


@dataclass(frozen=True, slots=True)
class Shard:
    """A master with its slots, and those of its replicas that answer; by server name."""

    master: str
    replicas: tuple[str, ...]
    slots: tuple[range, ...]

    def holds(self, slot: int) -> bool:
        return any(slot in part for part in self.slots)


def slot_of(key: str) -> int:
    """The hash slot of a key without a hash tag (Redis cluster specification, "Key distribution model")."""
    return binascii.crc_hqx(key.encode(), 0) % SLOTS


def slot_ranges(masters: int) -> tuple[range, ...]:
    """An equal share of the slots for each master."""
    return tuple(range(SLOTS * number // masters, SLOTS * (number + 1) // masters) for number in range(masters))


def parse_members(text: str) -> tuple[Member, ...]:
    """The answer to ``CLUSTER NODES``. Slots that are being moved, in brackets, stay with their present owner."""
    return tuple(_member(line.split()) for line in text.splitlines() if line.strip())


def _member(fields: Sequence[str]) -> Member:
    node_id, address, flags, master_id, _, _, epoch = fields[:7]
    bounds = (field.split("-") for field in fields[_FIRST_SLOT_FIELD:] if not field.startswith("["))
    return Member(
        node_id,
        address.partition("@")[0].rpartition(":")[0],
        frozenset(flags.split(",")),
        master_id.strip("-"),
        int(epoch),
        tuple(range(int(ends[0]), int(ends[-1]) + 1) for ends in bounds),
    )


def shards_of(reports: Sequence[NodeReport], names: dict[str, str]) -> tuple[Shard, ...]:
    """The shards in the order of their slots. ``names``: address → server.

    Where the nodes disagree, the master with the highest epoch has the slots, as in Redis itself.
    """
    claims = [member for report in reports for member in report.members if member.slots and member.address in names]
    found: list[Shard] = []
    for master in sorted(claims, key=lambda member: -member.epoch):
        if not any(shard.holds(master.slots[0].start) for shard in found):
            replicas = tuple(report.name for report in reports if report.own.master_id == master.id)
            found.append(Shard(names[master.address], replicas, master.slots))
    return tuple(sorted(found, key=lambda shard: shard.slots[0].start))


def problems(reports: Sequence[NodeReport]) -> Iterator[str]:
    """Why these nodes are not one complete cluster, in which every replica could take over."""
    roles = {report.own.id: (report.own.master_id, report.own.slots) for report in reports}
    for report in reports:
        working = [member for member in report.members if not member.flags & _NOT_WORKING]
        if len(working) != len(reports) or len(report.members) != len(reports):
            yield f"{report.name} knows {len(report.members)} nodes, {len(working)} of {len(reports)} as working"
        elif report.own.has_no_role:
            yield f"{report.name} has neither slots nor a master"
        elif {member.id: (member.master_id, member.slots) for member in working} != roles:
            yield f"{report.name} does not know every node's role yet"
        elif not report.accepts_writes:
            yield f"{report.name} reports cluster_state:fail"
        elif report.own.master_id and not report.synced:
            # A replica that has never been in sync does not stand for election.
            yield f"{report.name} reports master_link_status:down"
    if (served := sum(len(part) for _, slots in roles.values() for part in slots)) != SLOTS:
        yield f"the masters have {served} of {SLOTS} slots"


def joining_commands(
    reports: Sequence[NodeReport], addresses: dict[str, str], port: int, masters: int
) -> list[Command]:
    """The next step towards one cluster of all nodes, as an operator would take it; none when only waiting is left.

    Redis does not do this itself: a node that starts without data has a new id, and knows no other node.
    ``addresses``: server → address.
    """
    return (
        _replace_lost_nodes(reports)
        or _assign_slots(reports, masters)
        or _introduce(reports, addresses, port)
        or _assign_replica(reports)
    )


def _replace_lost_nodes(reports: Sequence[NodeReport]) -> list[Command]:
    present = {report.own.id for report in reports}
    lost = [
        (report, member)
        for report in reports
        for member in report.members
        if member.id not in present and "handshake" not in member.flags
    ]
    # A master that is replaced within the node timeout is never marked as failed, so no election would follow.
    heirs = {member.id: report.name for report, member in lost if member.slots and report.own.master_id == member.id}
    if heirs:
        return [(name, ("FAILOVER", "TAKEOVER")) for name in heirs.values()]
    return [(report.name, ("FORGET", member.id)) for report, member in lost if report.own.master_id != member.id]


def _assign_slots(reports: Sequence[NodeReport], masters: int) -> list[Command]:
    owned = [part for report in reports for member in report.members for part in member.slots]
    free = [share for share in slot_ranges(masters) if not any(share.start in part for part in owned)]
    empty = [report.name for report in reports if report.own.has_no_role]
    return [(name, ("ADDSLOTS", *share)) for name, share in zip(empty, free, strict=False)]


def _introduce(reports: Sequence[NodeReport], addresses: dict[str, str], port: int) -> list[Command]:
    """By address, which also corrects the old addresses of nodes that were restored from a snapshot."""
    return [
        (report.name, ("MEET", address, port))
        for report in reports
        for name, address in addresses.items()
        if name != report.name and address not in {member.address for member in report.members}
    ]


def _assign_replica(reports: Sequence[NodeReport]) -> list[Command]:
    """One node at a time, to the master with the fewest replicas.

    Pods are spread over the zones by their number, so the search begins one master further: in another zone.
    """
    masters = [report.own.id for report in reports if report.own.slots]
    followed = [report.own.master_id for report in reports]
    for number, report in enumerate(reports):
        if masters and report.own.has_no_role:
            first = (number + 1) % len(masters)
            master = min(masters[first:] + masters[:first], key=followed.count)
            known = any(member.id == master and member.slots for member in report.members)
            return [(report.name, ("REPLICATE", master))] if known else []
    return []
