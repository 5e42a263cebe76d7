"""Which workloads a journey passes, and what that changes for the drills, ``--since`` and ``--dry-run``."""

from __future__ import annotations

import pytest

from sim.errors import BadInput, RigError
from sim.support.settings.journeys import Journey, Request
from sim.verify.incremental.relations import Relations
from sim.verify.observers.journeys.path import path_of
from sim.verify.observers.journeys.secret_values import values_from_secrets
from tests.unit.samples.verifications.verify_live_sample import deployment, env, inventory_of, made, service

_SHOP = inventory_of(
    deployment("web", env=env(API_URL="http://api")),
    service("web", 80),
    deployment("api", env=env(REDIS_HOST="queue", DB_HOST="db")),
    service("api", 80),
    deployment("worker", env=env(REDIS_HOST="queue", DB_HOST="archive")),
    deployment("poller", env=env(DB_HOST="db")),
    deployment("admin", env=env(DB_HOST="db")),
    service("admin", 80),
    *(deployment(name, image) for name, image in (("queue", "redis:7"), ("db", "mysql:8"), ("archive", "mysql:8"))),
    service("queue", 6379),
    service("db", 3306),
    service("archive", 3306),
)


def _journey(url):
    return Journey(name="order", write=Request(url=url, method="POST"))


def _names(workloads):
    return {workload.name for workload in workloads}


def test_the_path_goes_on_behind_a_queue_and_not_to_other_users_of_a_database():
    path = path_of(_journey("http://web.shop/orders/{id}"), _SHOP)
    assert (_names(path.entries), _names(path.workers)) == ({"web"}, {"api", "worker", "poller"})
    assert _names(path.workloads) == {"web", "api", "worker", "poller", "queue", "db", "archive"}


@pytest.mark.parametrize("variable", ["KAFKA_BOOTSTRAP_SERVERS", "KAFKA_BROKERS", "KAFKA_BROKER"])
def test_a_client_of_kafka_may_be_a_worker_although_it_has_a_service(variable):
    clients = (deployment(name, env=env(**{variable: "events:9092"})) for name in ("web", "billing"))
    services = service("web", 80), service("billing", 80), service("events", 9092)
    shop = inventory_of(*clients, deployment("events", "apache/kafka:4.1.0"), *services)
    assert _names(path_of(_journey("http://web.shop/"), shop).workers) == {"billing"}


def test_without_workers_the_entry_holds_the_work():
    alone = inventory_of(deployment("web"), service("web", 80))
    assert _names(path_of(_journey("http://web/"), alone).job_processors) == {"web"}


def test_a_host_that_is_no_service_is_refused():
    with pytest.raises(BadInput, match="names no Service"):
        path_of(_journey("http://example.org/orders"), _SHOP)


def test_since_tests_a_journey_as_a_whole():
    worker = next(workload.id for workload in _SHOP.workloads if workload.name == "worker")
    assert _names(Relations(_SHOP).mates[worker]) == {"worker"}
    assert _names(Relations(_SHOP, [_journey("http://web/")]).mates[worker]) >= {"web", "queue"}


def test_a_password_comes_from_a_secret_beside_the_service():
    shop = inventory_of(deployment("web"), service("web", 80), made("Secret", "admin", stringData={"pass.txt": "s3"}))
    assert values_from_secrets(_journey("http://web/{secret.admin/pass.txt}"), shop) == {"secret.admin/pass.txt": "s3"}
    with pytest.raises(RigError, match="key typo of Secret shop/admin"):
        values_from_secrets(_journey("http://web/{secret.admin/typo}"), shop)


def test_a_job_with_the_applications_labels_is_no_entry():
    template = {"metadata": deployment("web")["spec"]["template"]["metadata"], "spec": {"containers": [{"name": "a"}]}}
    job = made("Job", "migrate", spec={"template": template}) | {"apiVersion": "batch/v1"}
    journey = _journey("http://web.shop/")
    assert _names(path_of(journey, inventory_of(job, deployment("web"), service("web", 80))).entries) == {"web"}
    assert _names(path_of(journey, inventory_of(job, service("web", 80))).entries) == {"migrate"}
