"""What applications do with a Kafka: a topic is a queue for each consumer group, as long as that group's lag.

It joins no group, and commits no offset.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import closing, suppress

from sim.errors import Refused
from sim.servers.discovered.searching import words_of
from sim.servers.discovered.usage import Backlog
from sim.servers.discovered.usage_access import Contents, PodAccess, Rejections, UsageAccess
from sim.servers.kafka.brokers import EARLIEST, LATEST, Brokers
from sim.servers.kafka.groups import KafkaGroup, groups_of
from sim.servers.scratch import SCRATCH

_DEAD_LETTERS = frozenset({"dlq", "dlt", "dead", "deadletter", "retry", "error", "errors", "failed"})
"""In any other topic without a group, a record waits for nobody."""
_SHORT_LAG = 1000


def _logs(brokers: Brokers) -> Iterator[tuple[str, dict[int, range]]]:
    """Yields the applications' topics, with the offsets that each partition has."""
    for topic in (each.name for each in brokers.metadata().topics if not each.name.startswith(("_", SCRATCH))):
        partitions = brokers.partitions(topic)
        yield (
            topic,
            {each: range(*(brokers.offset(topic, each, end) for end in (EARLIEST, LATEST))) for each in partitions},
        )


def _waiting(brokers: Brokers, topic: str, log: Mapping[int, range], committed: Mapping[int, int]) -> int:
    """The records after the committed offsets. Only of a short lag does it matter whether all offsets are records."""
    waiting = 0
    for partition, kept in log.items():
        lag = range(max(kept.start, committed.get(partition, 0)), kept.stop)
        undeliverable = 0
        if 0 < len(lag) <= _SHORT_LAG:
            with suppress(Refused):  # the account may describe a topic, but not read it
                undeliverable = brokers.undeliverable(topic, partition, lag.start)
        waiting += max(0, len(lag) - undeliverable)
    return waiting


def _backlog(brokers: Brokers, topic: str, log: Mapping[int, range], group: KafkaGroup | None) -> Backlog:
    return Backlog(
        f"{topic} (group {group.name})" if group else topic,
        waiting=_waiting(brokers, topic, log, group.offsets[topic] if group else {}),
        in_flight=0,
        consumers=group.consumers if group else 0,
        position=sum(kept.stop for kept in log.values()),
        kind="topic",
        is_rebalancing=bool(group and group.is_rebalancing),
    )


def _backlogs(pod: PodAccess) -> Iterator[Backlog]:
    with closing(Brokers(pod.login)) as brokers:
        groups = {group.name: group for group in groups_of(brokers)}
        for topic, log in _logs(brokers):
            consuming = [group for group in groups.values() if topic in group.offsets]
            if not consuming and _DEAD_LETTERS.intersection(words_of(topic)):
                yield _backlog(brokers, topic, log, None)
            yield from (_backlog(brokers, topic, log, group) for group in consuming)


def _contents(pod: PodAccess) -> Contents:
    with closing(Brokers(pod.login)) as brokers:
        sizes = [sum(map(len, log.values())) for _, log in _logs(brokers)]
    return Contents(counts={"topic": len(sizes), "record": sum(sizes)})


USAGE = UsageAccess(
    contents=_contents,
    backlogs=lambda pod: list(_backlogs(pod)),
    rejections=lambda _pod: Rejections(may_be_more=True),
    rejection_text=r"SaslAuthentication(?:Exception|FailedError)|SASL [Aa]uthentication (?:error|failed)",
)
