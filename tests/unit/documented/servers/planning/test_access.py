"""Least privilege on shared servers: who may use which queue, exchange, Redis key and bucket."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass

import pytest

from sim.documented.servers.object_store.setup import own_bucket
from sim.documented.topology.plan.access import broker_users, cache_commands
from sim.services.contract.events import EVENTS
from sim.services.contract.queues import service_queues
from sim.services.contract.shop import ASKS
from tests.unit.samples.topologies.plan_sample import file, packaged, plan

_OTHERS = ("orders-service", "orders-service.events", "orders-service.dead-letter", "ecommerce.dead-letter.queue")


@dataclass(frozen=True, slots=True)
class _Rights:
    configure: str
    write: str
    read: str

    def may(self, what: str, resource: str) -> bool:
        return re.search(getattr(self, what), resource) is not None


@pytest.fixture(scope="module")
def rights() -> dict[str, _Rights]:
    definitions = json.loads(file(plan().of_kind("rabbitmq")[0], "/etc/rabbitmq/definitions.json"))
    return {p["user"]: _Rights(p["configure"], p["write"], p["read"]) for p in definitions["permissions"]}


def _services() -> dict[str, str]:
    return {key: s.name for key, s in packaged().services.items() if key != "messages-broker"}


def test_service_can_read_only_its_own_request_and_event_queues(rights: dict[str, _Rights]) -> None:
    for deployment in _services().values():
        own_rights = rights[deployment]
        assert own_rights.may("read", deployment)
        assert own_rights.may("read", f"{deployment}.events")
        for other in {*_OTHERS, f"{deployment}.dead-letter", f"my-{deployment}"} - {deployment, f"{deployment}.events"}:
            assert not own_rights.may("read", other), (deployment, other)


def test_service_cannot_declare_queues_or_exchanges(rights: dict[str, _Rights]) -> None:
    """The messages-broker service declares them all."""
    for deployment in _services().values():
        for resource in (deployment, "anything", "ecommerce.direct", "amq.default"):
            assert not rights[deployment].may("configure", resource)


def test_service_can_publish_only_to_the_exchanges_that_the_contract_requires(rights: dict[str, _Rights]) -> None:
    names = {e.type: e.name for e in packaged().broker.exchanges}
    for key, deployment in _services().items():
        expected = {names[e.exchange] for e in EVENTS if e.publisher == key} | (
            {names["direct"]} if ASKS.get(key) else set()
        )
        written = {
            n for n in (*names.values(), "ecommerce.dead-letter", *_OTHERS) if rights[deployment].may("write", n)
        }
        assert written == expected, deployment
        assert rights[deployment].may("write", "amq.default"), "direct replies go through the default exchange"


def test_messages_broker_has_full_rights_on_queues_and_exchanges_of_the_contract(rights: dict[str, _Rights]) -> None:
    """It declares and binds them, and returns dead letters. On everything else it has no rights."""
    own_rights = rights["messages-broker-service"]
    deployments = {key: s.name for key, s in packaged().services.items()}
    queues = {q.name for q in service_queues(deployments)} | {f"{d}.dead-letter" for d in deployments.values()}
    exchanges = {*(e.name for e in packaged().broker.exchanges), "ecommerce.dead-letter"}
    queues.add("ecommerce.dead-letter.queue")
    for resource in queues | exchanges:
        assert all(own_rights.may(what, resource) for what in ("configure", "write", "read")), resource
    for resource in ("sim.probe.1", "api-gateway-0.broadcasts", "amq.topic", "orders-serviceX"):
        assert not any(own_rights.may(what, resource) for what in ("configure", "write", "read")), resource


def test_gateway_can_publish_requests_and_receive_broadcasts_only(rights: dict[str, _Rights]) -> None:
    own_rights = rights["api-gateway"]
    for pod in ("api-gateway-0", "api-gateway-14", "api-gateway-7c9f6b5d48-x2k4p"):  # in a stack, in Kubernetes
        assert all(own_rights.may(what, f"{pod}.broadcasts") for what in ("configure", "write", "read"))
    assert {
        n
        for n in ("ecommerce.direct", "ecommerce.topic", "ecommerce.fanout", "amq.default", *_OTHERS)
        if own_rights.may("write", n)
    } == {"ecommerce.direct"}
    assert {
        n for n in ("ecommerce.direct", "ecommerce.topic", "ecommerce.fanout", *_OTHERS) if own_rights.may("read", n)
    } == {"ecommerce.fanout"}


def test_each_rabbitmq_user_has_its_own_password() -> None:
    users = broker_users(packaged())
    assert len({u.password_secret for u in users}) == len(users) == 14


def test_redis_user_is_limited_to_its_own_keys_and_harmless_commands() -> None:
    written = file(plan().server("redis"), "/etc/redis/sim.conf")
    users = [line.split() for line in written.splitlines() if line.startswith("user ")]
    assert {u[1] for u in users} == {f"{key}-service" for key in ("auth", "products", "baskets", "orders")}
    for user in users:
        assert f"~{user[1]}:*" in user
        assert user[5] == "resetchannels"
        assert set(user[6:]) >= {"+@all", "-@dangerous", "-@admin", "-scan", "-randomkey", "-@scripting", "-client"}
        assert re.fullmatch(r">\$\{[A-Z_]+\}", user[3])


@pytest.mark.parametrize("software", ["minio", "seaweedfs"])
def test_bucket_users_have_generated_secrets_on_minio_and_seaweedfs(software: str) -> None:
    planned = plan(only=("minio",), object_store=(software, "1"))
    assert {"SAV_SERVICE_S3_SECRET_KEY", "PRODUCTS_SERVICE_S3_SECRET_KEY"} <= set(planned.secret_names)


def test_bucket_users_policy_allows_only_objects_in_its_own_bucket() -> None:
    statements = own_bucket("sav")["Statement"]
    assert {r for s in statements for r in s["Resource"]} == {"arn:aws:s3:::sav", "arn:aws:s3:::sav/*"}
    actions = {a for s in statements for a in s["Action"]}
    assert {"s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:ListBucket"} <= actions
    assert not [a for a in actions if "Policy" in a or (a.endswith("Bucket") and a != "s3:ListBucket") or "*" in a]


def test_redis_rules_omit_commands_that_the_servers_version_lacks() -> None:
    """Redis would not start with such a rule; ``CLIENT SETINFO`` exists since 7.2."""
    assert "+client|setinfo" in cache_commands((7, 2, 4))
    assert "+client|setinfo" not in cache_commands((7, 0, 15))
