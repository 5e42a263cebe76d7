"""The consumer groups of a user's Kafka, of the classic protocol and of the one that ``group.protocol=consumer`` sets.

kafka-python has no messages for the second. Their layout, from Kafka's protocol, is in the JSON files of their names.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from kafka.protocol.admin import DescribeGroupsRequest, ListGroupsRequest
from kafka.protocol.api_message import ApiMessage
from kafka.protocol.consumer import OffsetFetchRequest
from kafka.protocol.consumer.metadata import ConsumerProtocolSubscription

from sim.servers.kafka.brokers import Brokers
from sim.servers.kafka.connection import KafkaConnection, check

_REBALANCING = frozenset({"PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"})
_GROUP_ID_NOT_FOUND = 69


class ConsumerGroupDescribeRequest(ApiMessage, load_json=__package__):  # type: ignore[misc, call-arg]
    pass


class ConsumerGroupDescribeResponse(ApiMessage, load_json=__package__):  # type: ignore[misc, call-arg]
    pass


@dataclass(frozen=True, slots=True)
class KafkaGroup:
    """``offsets``: each topic that it reads or has read, with the offset that it has committed for each partition."""

    name: str
    consumers: int
    is_rebalancing: bool
    offsets: Mapping[str, Mapping[int, int]]


@dataclass(frozen=True, slots=True)
class _Members:
    state: str
    count: int
    topics: tuple[str, ...]


def groups_of(brokers: Brokers) -> Iterator[KafkaGroup]:
    """Only its coordinator knows of a group. Raises Unreachable or Refused."""
    for coordinator in brokers.everyone():
        listed = coordinator.ask(ListGroupsRequest(), 2)
        check(brokers.server, listed.error_code)
        for name in (group.group_id for group in listed.groups if group.protocol_type in {"consumer", ""}):
            members = _classic_members(brokers.server, coordinator, name)
            if members.state == "Dead":  # the old request's answer for a group of the new protocol
                members = _new_members(brokers.server, coordinator, name) or members
            fetched = coordinator.ask(OffsetFetchRequest(group_id=name, topics=None), 5)
            check(brokers.server, fetched.error_code)
            offsets: dict[str, dict[int, int]] = {topic: {} for topic in members.topics}
            for topic in fetched.topics:
                offsets[topic.name] = {each.partition_index: each.committed_offset for each in topic.partitions}
            yield KafkaGroup(name, members.count, members.state in _REBALANCING, offsets)


def _classic_members(server: str, coordinator: KafkaConnection, name: str) -> _Members:
    (group,) = coordinator.ask(DescribeGroupsRequest(groups=[name]), 2).groups
    check(server, group.error_code)
    topics: list[str] = []
    for member in group.members:
        if member.member_metadata:
            topics += ConsumerProtocolSubscription.decode(member.member_metadata).topics
    return _Members(group.group_state, len(group.members), tuple(topics))


def _new_members(server: str, coordinator: KafkaConnection, name: str) -> _Members | None:
    """None if the group is really gone."""
    request = ConsumerGroupDescribeRequest(group_ids=[name], include_authorized_operations=False)
    if not coordinator.knows(request):
        return None
    (group,) = coordinator.ask(request, 0).groups
    if group.error_code == _GROUP_ID_NOT_FOUND:
        return None
    check(server, group.error_code, group.error_message)
    topics: list[str] = []
    for member in group.members:
        topics += member.subscribed_topic_names
        topics += (topic.topic_name for topic in member.assignment.topics)  # of a subscription by pattern
    return _Members(group.group_state, len(group.members), tuple(topics))
