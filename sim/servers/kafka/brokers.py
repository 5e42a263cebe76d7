"""The brokers of a user's Kafka, as far as a login leads to them.

Nothing tells which pod has an advertised address. So a request for a leader or a coordinator goes to each broker in
turn, and all but one say that it is not theirs.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence
from typing import Any, TypeVar

from kafka.protocol.admin import DescribeConfigsRequest
from kafka.protocol.consumer import FetchRequest, ListOffsetsRequest
from kafka.protocol.metadata import MetadataRequest
from kafka.record import MemoryRecords

from sim.errors import Refused, SimError, Unreachable
from sim.servers.discovered.login import Login
from sim.servers.discovered.persistence import expecting_known_answers
from sim.servers.endpoint import Endpoint
from sim.servers.kafka.connection import KafkaConnection, check

T = TypeVar("T")
EARLIEST, LATEST = -2, -1
NO_TOPIC = "UNKNOWN_TOPIC_OR_PARTITION"
NOT_LEADER = "NOT_LEADER_FOR_PARTITION"
_ELSEWHERE = frozenset({NO_TOPIC, NOT_LEADER, "NOT_COORDINATOR", "NOT_CONTROLLER"})
_CONSUMER, _DEBUGGER = -1, -2
"""Replica ids. The second is also told of records that are not replicated yet."""
_BROKER = 4
_FETCH_BYTES = 1 << 20
_FETCH_WAIT_MS = 1000


class Brokers:
    """Used by one thread. Its methods raise Unreachable or Refused."""

    def __init__(self, login: Login) -> None:
        self.server = login.server
        self._login = login
        self._first: KafkaConnection | None = None
        self._connections: dict[Endpoint, KafkaConnection] = {}
        self._answering: dict[Hashable, KafkaConnection] = {}

    def ask(self, request: Any, version: int) -> Any:
        """Asks the broker that the login leads to."""
        self._first = self._first or self._connection(self._login.route())
        try:
            return self._first.ask(request, version)
        except SimError:
            self._first = None
            raise

    def metadata(self, topics: Sequence[str] | None = None) -> Any:
        """The ``brokers``, and these ``topics`` or all. It creates none."""
        wanted = None if topics is None else [MetadataRequest.MetadataRequestTopic(name=topic) for topic in topics]
        answer = self.ask(MetadataRequest(topics=wanted, allow_auto_topic_creation=False), 7)
        if not answer.brokers:
            raise Unreachable(f"{self.server} does not know its cluster yet.")
        return answer

    def partitions(self, topic: str) -> list[int]:
        """Empty if there is no such topic."""
        (found,) = self.metadata([topic]).topics
        try:
            check(self.server, found.error_code)
        except Refused as refusal:
            if refusal.code != NO_TOPIC:
                raise
        return sorted(partition.partition_index for partition in found.partitions)

    def settings(self, names: Sequence[str]) -> dict[str, str]:
        """Those of the broker that the login leads to. It answers only for its own id."""
        resource = DescribeConfigsRequest.DescribeConfigsResource
        ids = [str(broker.node_id) for broker in self.metadata([]).brokers]
        wanted = [resource(resource_type=_BROKER, resource_name=id_, configuration_keys=list(names)) for id_ in ids]
        results = self.ask(DescribeConfigsRequest(resources=wanted), 2).results
        return {entry.name: entry.value for result in results for entry in result.configs if entry.value is not None}

    def on_owner(self, subject: Hashable, ask: Callable[[KafkaConnection], T]) -> T:
        """Asks until a broker does not refer to another. The next request about ``subject`` goes to that one first."""
        errors: list[SimError] = []
        for connection in self._candidates(self._answering.pop(subject, None)):
            try:
                answer = ask(connection)
            except (Refused, Unreachable) as error:
                if isinstance(error, Refused) and error.code not in _ELSEWHERE:
                    raise
                errors.append(error)
            else:
                self._answering[subject] = connection
                return answer
        raise next((error for error in errors if isinstance(error, Unreachable)), errors[0])

    def everyone(self) -> list[KafkaConnection]:
        """One to each broker. That of the login may be a second one to the same."""
        return list(self._candidates(None))

    def offset(self, topic: str, partition: int, which: int) -> int:
        """The ``EARLIEST`` or the ``LATEST`` that consumers see."""
        return self.on_owner((topic, partition), lambda leader: self._offset(leader, topic, partition, which))

    def records(self, topic: str, partition: int, start: int | None = None) -> Iterator[Any]:
        """Those from ``start``, or from the earliest, to the end of the leader's log. Each has ``key`` and ``value``.

        Consumers see a record only once it is replicated, so a short read raises Unreachable: nothing is lost yet.
        """
        offset = self.offset(topic, partition, EARLIEST) if start is None else start
        self.offset(topic, partition, LATEST)
        leader = self._answering[topic, partition]
        end = self._offset(leader, topic, partition, LATEST, _DEBUGGER)
        while offset < end:
            before = offset
            with expecting_known_answers(self.server):
                for batch in MemoryRecords(bytes(self._fetch(leader, topic, partition, offset).records or b"")):
                    if not batch.is_control_batch:
                        yield from (record for record in batch if record.offset >= before)
                    offset = batch.next_offset
            if offset == before:
                raise Unreachable(f"{self.server} has not replicated the end of {topic}-{partition}.")

    def undeliverable(self, topic: str, partition: int, start: int) -> int:
        """Counts the offsets in one fetch from ``start`` that are markers of transactions, or aborted records.

        A consumer that commits after each record never passes those at the end of a log.
        """
        answer = self.on_owner(
            (topic, partition), lambda leader: self._fetch(leader, topic, partition, start, committed_only=True)
        )
        aborted = {(each.producer_id, each.first_offset) for each in answer.aborted_transactions or ()}
        count = 0
        with expecting_known_answers(self.server):
            for batch in MemoryRecords(bytes(answer.records or b"")):
                if not batch.is_transactional:
                    continue
                begun = {each for each in aborted if each[0] == batch.producer_id and each[1] <= batch.base_offset}
                if batch.is_control_batch or begun:
                    count += len(range(max(start, batch.base_offset), batch.next_offset))
                if batch.is_control_batch:
                    aborted -= begun
        return count

    def close(self) -> None:
        for connection in self._connections.values():
            connection.close()

    def _connection(self, endpoint: Endpoint) -> KafkaConnection:
        return self._connections.setdefault(endpoint, KafkaConnection(self._login, endpoint))

    def _candidates(self, likeliest: KafkaConnection | None) -> Iterator[KafkaConnection]:
        """A single broker has no peers: other pods of its workload are clusters of their own."""
        if likeliest:
            yield likeliest
        hosts = [broker.host for broker in self.metadata([]).brokers]
        peers = map(self._connection, self._login.peers(hosts) if len(hosts) > 1 else ())
        others = [connection for connection in dict.fromkeys([self._first, *peers]) if connection]
        yield from (connection for connection in others if connection is not likeliest)

    def _offset(self, leader: KafkaConnection, topic: str, partition: int, which: int, asker: int = _CONSUMER) -> int:
        of_topic = ListOffsetsRequest.ListOffsetsTopic
        wanted = of_topic.ListOffsetsPartition(partition_index=partition, timestamp=which)
        request = ListOffsetsRequest(replica_id=asker, topics=[of_topic(name=topic, partitions=[wanted])])
        answer = leader.ask(request, 5).topics[0].partitions[0]
        check(self.server, answer.error_code)
        return int(answer.offset)

    def _fetch(
        self, leader: KafkaConnection, topic: str, partition: int, offset: int, *, committed_only: bool = False
    ) -> Any:
        """With ``committed_only`` it does not wait: an open transaction may hold back all records."""
        of_topic = FetchRequest.FetchTopic
        wanted = of_topic.FetchPartition(partition=partition, fetch_offset=offset, partition_max_bytes=_FETCH_BYTES)
        topics = [of_topic(topic=topic, partitions=[wanted])]
        request = FetchRequest(
            replica_id=_CONSUMER,
            max_wait_ms=0 if committed_only else _FETCH_WAIT_MS,
            min_bytes=1,
            isolation_level=int(committed_only),
            topics=topics,
        )
        answer = leader.ask(request, 10).responses[0].partitions[0]
        check(self.server, answer.error_code)
        return answer
