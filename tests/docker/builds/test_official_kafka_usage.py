"""What a real Kafka tells of its topics and consumer groups, without any change to them."""

from __future__ import annotations

import pytest

from sim.servers.kafka.ledger import LEDGER
from tests.docker.builds.official_persistence_helpers import login_to, on_loopback, soon
from tests.docker.builds.official_usage_helpers import id_of, pod_access
from tests.docker.builds.single_server import output_of, started

_TOOL = "/opt/kafka/bin/kafka-console-{}.sh --bootstrap-server localhost:9092 --topic {}"


def test_a_topic_is_a_queue_for_each_of_its_groups():
    usage = LEDGER.usage
    with started("apache/kafka:4.1.0", **on_loopback(9092)) as broker:
        login = login_to(broker, 9092)
        pod = pod_access(broker, login)
        soon(lambda: usage.contents(pod))
        ledger = LEDGER.open(login, "test")
        ledger.write(id_of(99))
        ledger.close()
        for topic in ("orders", "orders.DLT"):
            output_of(broker, "sh", "-c", f"printf '{id_of(1)}\\n{id_of(2)}\\n' | {_TOOL.format('producer', topic)}")
        assert usage.contents(pod).counts == {"topic": 2, "record": 8}  # each command has run twice

        def backlogs():
            return {str(each.location()): (each.waiting, each.consumers, each.position) for each in usage.backlogs(pod)}

        assert backlogs() == {"topic orders.DLT": (4, 0, 4)}
        consume = f"{_TOOL.format('consumer', 'orders')} --group billing --from-beginning"
        broker.exec_run(f"{consume} --max-messages 1")
        assert backlogs() == backlogs() == {"topic orders (group billing)": (3, 0, 4), "topic orders.DLT": (4, 0, 4)}

        broker.exec_run(consume, detach=True)
        assert soon(lambda: backlogs()["topic orders (group billing)"] == (0, 1, 4))
        assert not any(each.is_rebalancing for each in usage.backlogs(pod))


def test_the_new_protocol_has_consumers_and_a_transactions_marker_is_no_record():
    usage = LEDGER.usage
    with started("apache/kafka:4.1.0", **on_loopback(9092)) as broker:
        pod = pod_access(broker, login_to(broker, 9092))
        soon(lambda: usage.contents(pod))

        def backlog():
            return [(each.waiting, each.consumers) for each in usage.backlogs(pod)]

        code, output = broker.exec_run(
            "/opt/kafka/bin/kafka-run-class.sh org.apache.kafka.tools.ProducerPerformance --topic orders"
            " --num-records 3 --record-size 8 --throughput -1 --transactional-id till"
            " --producer-props bootstrap.servers=localhost:9092"
        )
        assert code == 0, output
        consume = f"{_TOOL.format('consumer', 'orders')} --group billing --from-beginning"
        consume += " --consumer-property group.protocol=consumer"
        broker.exec_run(f"{consume} --max-messages 2")
        assert backlog() == [(1, 0)]
        broker.exec_run(f"{consume} --max-messages 1")
        assert backlog() == [(0, 0)]
        broker.exec_run(consume, detach=True)
        assert soon(lambda: backlog() == [(0, 1)])


@pytest.mark.parametrize(("tag", "is_refused"), [("4.1.0", True), ("latest", False)])
def test_a_controller_advertises_listeners_only_in_later_images(tag, is_refused):
    script = ". /usr/local/lib/kafka/common.sh; derive_settings"
    variables = {"KAFKA_PROCESS_ROLES": "controller", "KAFKA_ADVERTISED_LISTENERS": "CONTROLLER://a:9093"}
    with started(f"apache/kafka:{tag}", command=["sleep", "60"]) as container:
        assert bool(container.exec_run(["bash", "-c", script], environment=variables).exit_code) is is_refused
        assert container.exec_run(["bash", "-c", script], environment={"KAFKA_PROCESS_ROLES": "controller"})[0] == 0
