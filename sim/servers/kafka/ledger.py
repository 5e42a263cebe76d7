"""A ledger on a user's Kafka: each entry is a record in a topic of sim's, which has a partition for each broker."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from functools import partial

from kafka.protocol.admin import CreateTopicsRequest, DeleteRecordsRequest, DeleteTopicsRequest
from kafka.protocol.producer import ProduceRequest
from kafka.record import MemoryRecordsBuilder

from sim.errors import Refused, SimError, Unreachable
from sim.history import Outcome
from sim.servers.discovered.login import Login
from sim.servers.discovered.tuning import SettingValues
from sim.servers.kafka.brokers import LATEST, NO_TOPIC, Brokers
from sim.servers.kafka.connection import TIMEOUT_S, KafkaConnection, check
from sim.servers.kafka.tuning import ACKS, REPLICATION, REPORTED, acks_of, reported_acks
from sim.servers.kafka.usage import USAGE
from sim.servers.ledger_store import LedgerAccess
from sim.servers.protocols.messaging_protocol import OperationResult
from sim.servers.scratch import SCRATCH
from sim.support.waiting import poll

_BROKER_TIMEOUT_MS = int(TIMEOUT_S * 1000) - 1000
"""The broker gives up before sim does."""
_RETRIES_S = 3.0
"""As any producer, it tries again while a leader changes."""
_RETRY_INTERVAL_S = 0.05
_OWN_RETENTION = {"cleanup.policy": "delete", "retention.ms": "86400000", "retention.bytes": "-1"}
"""An entry that expired would look lost."""
_DAMAGE = frozenset({"CORRUPT_MESSAGE", "KAFKA_STORAGE_ERROR"})


class _Ledger:
    """It writes to the partitions in turn, and stays with one that fails, as the records of one key would."""

    def __init__(self, login: Login, name: str) -> None:
        self._brokers = Brokers(login)
        self._clock = login.clock
        self._acks = acks_of(login.clients)
        self._topic = f"{SCRATCH}_{name}_{login.workload}".rstrip("_")
        self._partitions: list[int] = []
        self._turn = 0
        self._may_be_stored = False

    def write(self, id: str) -> OperationResult:  # noqa: A002 - the entry's name
        self._may_be_stored = False
        try:
            write = partial(self._write, id)
            poll(write, self._clock, deadline_s=_RETRIES_S, retry=SimError, poll_s=_RETRY_INTERVAL_S)
        except SimError as error:
            outcome = Outcome.INDETERMINATE if self._may_be_stored else Outcome.FAILED
            return OperationResult(id, outcome, f"{error.what} {error.evidence}")
        self._turn += 1
        return OperationResult(id, Outcome.OK)

    def begin(self, id: str) -> bool:  # noqa: A002, ARG002 - the entry's name; a record is never left incomplete
        return False

    def inventory(self) -> Mapping[str, bool]:
        return dict(self._records())

    def entries(self) -> Sequence[str]:
        return [entry for entry, is_whole in self._records() if is_whole]

    def _records(self) -> Iterator[tuple[str, bool]]:
        for partition in self._brokers.partitions(self._topic):
            for record in self._brokers.records(self._topic, partition):
                yield (record.key or b"").decode(errors="replace"), record.key == record.value

    def clear(self) -> None:
        """With delete.topic.enable=false the topic stays, without its records."""
        brokers, self._partitions = self._brokers, []
        if not (partitions := brokers.partitions(self._topic)):
            return
        try:
            brokers.on_owner("controller", self._delete_topic)
        except Refused as refusal:
            if refusal.code == "TOPIC_DELETION_DISABLED":
                for partition in partitions:
                    brokers.on_owner((self._topic, partition), partial(self._delete_records, partition))
                return
            if refusal.code != NO_TOPIC:
                raise
        if not poll(lambda: not brokers.partitions(self._topic), self._clock, deadline_s=TIMEOUT_S):
            raise Unreachable(f"{brokers.server} has not deleted {self._topic} yet.")

    def close(self) -> None:
        self._brokers.close()

    def _write(self, entry: str) -> bool:
        self._partitions = self._partitions or self._brokers.partitions(self._topic) or self._create_topic()
        partition = self._partitions[self._turn % len(self._partitions)]
        try:
            self._brokers.on_owner((self._topic, partition), partial(self._produce, partition, entry.encode()))
        except Refused:
            self._partitions = []  # a broker that has lost its data has lost the topic
            raise
        return True

    def _produce(self, partition: int, entry: bytes, leader: KafkaConnection) -> None:
        batch = MemoryRecordsBuilder(magic=2, compression_type=0, batch_size=0)
        batch.append(None, entry, entry)
        batch.close()
        of_topic = ProduceRequest.TopicProduceData
        data = [of_topic.PartitionProduceData(index=partition, records=bytes(batch.buffer()))]
        topics = [of_topic(name=self._topic, partition_data=data)]
        request = ProduceRequest(
            transactional_id=None, acks=self._acks, timeout_ms=_BROKER_TIMEOUT_MS, topic_data=topics
        )
        leader.open()
        before, self._may_be_stored = self._may_be_stored, True
        answer = leader.ask(request, 7).responses[0].partition_responses[0]
        # Even "not the leader" may come after the record was appended. Only then it has an offset.
        self._may_be_stored = before or answer.base_offset >= 0
        check(self._brokers.server, answer.error_code)

    def _create_topic(self) -> list[int]:
        brokers, topic = self._brokers, CreateTopicsRequest.CreatableTopic
        count = len(brokers.metadata([]).brokers)
        wanted = topic(
            name=self._topic,
            num_partitions=count,
            replication_factor=_replication_factor(brokers),
            configs=[topic.CreatableTopicConfig(name=name, value=value) for name, value in _OWN_RETENTION.items()],
        )

        def create(controller: KafkaConnection) -> None:
            answer = controller.ask(CreateTopicsRequest(topics=[wanted], timeout_ms=_BROKER_TIMEOUT_MS), 4).topics[0]
            check(brokers.server, answer.error_code, answer.error_message)

        brokers.on_owner("controller", create)
        return list(range(count))

    def _delete_topic(self, controller: KafkaConnection) -> None:
        request = DeleteTopicsRequest(topic_names=[self._topic], timeout_ms=_BROKER_TIMEOUT_MS)
        check(self._brokers.server, controller.ask(request, 3).responses[0].error_code)

    def _delete_records(self, partition: int, leader: KafkaConnection) -> None:
        topic = DeleteRecordsRequest.DeleteRecordsTopic
        wanted = topic(name=self._topic, partitions=[topic.DeleteRecordsPartition(partition, LATEST)])
        answer = leader.ask(DeleteRecordsRequest(topics=[wanted], timeout_ms=_BROKER_TIMEOUT_MS), 1)
        check(self._brokers.server, answer.topics[0].partitions[0].error_code)


def _replication_factor(brokers: Brokers) -> int:
    """The brokers' default, unless all the applications' topics have more. -1 leaves it to the controller."""
    topics = (topic for topic in brokers.metadata().topics if not topic.name.startswith(("_", SCRATCH)))
    fewest = min((len(partition.replica_nodes) for topic in topics for partition in topic.partitions), default=-1)
    return max(int(brokers.settings([REPLICATION]).get(REPLICATION, -1)), fewest)


def _settings(login: Login) -> SettingValues:
    with closing(Brokers(login)) as brokers:
        settings = brokers.settings(REPORTED)
        if REPLICATION in settings:  # as sim's topics have it
            settings[REPLICATION] = str(_replication_factor(brokers))
    return {**dict(sorted(settings.items())), ACKS: reported_acks(login.clients)}


LEDGER = LedgerAccess(
    open=_Ledger, shows_damage=lambda refusal: refusal.code in _DAMAGE, settings=_settings, usage=USAGE
)
