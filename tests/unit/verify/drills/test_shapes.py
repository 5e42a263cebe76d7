"""Which workload is drilled for which, and whose readiness delay is shortened."""

from __future__ import annotations

from typing import Any

import pytest

from sim.cluster.capabilities import Activity
from sim.cluster.drilled import Provided
from sim.cluster.resources import NODES, PODS
from sim.manifests.discover.connections.dependencies import awaited_servers
from sim.verify.deployment.adaptations import Supply, adapt
from sim.verify.deployment.readiness_delays import shorten_delays
from sim.verify.drills.drill import Attempt, DrillTarget
from sim.verify.drills.faults import rollout
from sim.verify.drills.plan import Planned, keep_one_per_shape, plan, turns_of
from sim.verify.drills.shapes import representatives
from sim.verify.drills.survey import Pdb, Survey
from sim.verify.drills.table import chosen_drills
from sim.verify.observers.clients import needs_of
from tests.unit.samples.verifications.verify_cluster_sample import NODE, Sample
from tests.unit.samples.verifications.verify_live_sample import (
    Object,
    deployment,
    env,
    inventory_of,
    known,
    made,
    service,
)

_PROBE = {"exec": {"command": ["mysqladmin", "ping"]}, "initialDelaySeconds": 45}


def database(name: str, *, pod: Object | None = None, size: str = "1Gi", replicas: int = 1, **own: Any) -> list[Object]:
    volumes = [{"name": f"{name}-data", "persistentVolumeClaim": {"claimName": name}}]
    own = {
        "env": env(MYSQL_DATABASE=name, MYSQL_USER=name, MYSQL_PASSWORD=f"{name}-secret"),
        "volumeMounts": [{"name": f"{name}-data", "mountPath": "/var/lib/mysql"}],
        "readinessProbe": _PROBE,
    } | own
    found = deployment(name, own.pop("image", "mysql:8.0"), replicas, {"volumes": volumes, **(pod or {})}, **own)
    pvc = made("PersistentVolumeClaim", name, spec={"resources": {"requests": {"storage": size}}})
    return [found, pvc, service(name, 3306)]


def pdb(name: str, **spec: Any) -> Object:
    return made("PodDisruptionBudget", name, "policy/v1", spec={"selector": {"matchLabels": {"app": name}}, **spec})


def apart_from(name: str) -> Object:
    term = {"labelSelector": {"matchLabels": {"app": name}}, "topologyKey": "kubernetes.io/hostname"}
    return {"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}}


def thinned(*objects: Object, stand_ins: str = "", drills: tuple[str, ...] = ()) -> tuple[list[Planned], dict]:
    platform = Sample(shared=False).run(*objects)
    platform.provided = {
        each: dict.fromkeys(runs) if each.name in stand_ins.split() else runs
        for each, runs in platform.provided.items()
    }
    pdbs = [Pdb.of(each) for each in objects if each["kind"] == "PodDisruptionBudget"]
    survey = Survey(platform.view, platform.inventory, platform.real_servers(), pdbs, None, needs_of(platform))
    alike = representatives(survey, platform.workloads, platform.provided)
    planned, alike = keep_one_per_shape(plan(chosen_drills(drills), survey, platform.workloads), survey, alike)
    return planned, {each.name: same.name for each, same in alike.items()}


def drills_of(planned: list[Planned], name: str) -> list[str]:
    return [each.drill.option for each in planned if any(one.workload.name == name for one in each.targets)]


def test_databases_that_differ_only_in_names_and_accounts_are_drilled_once() -> None:
    twins = [each for name in "abc" for each in (*database(name, pod=apart_from(name)), pdb(name, maxUnavailable=1))]
    planned, alike = thinned(*twins)
    assert alike == {"b": "a", "c": "a"}
    assert (drills_of(planned, "a"), drills_of(planned, "b")) == (["kill", "drain", "rollout", "power-loss"], [])


@pytest.mark.parametrize(
    "other",
    [
        database("b", image="mysql:8.4"),
        database("b", args=["--innodb-flush-log-at-trx-commit=2"]),
        database("b", env=env(MYSQL_DATABASE="b", MYSQL_USER="b", MYSQL_PASSWORD="b", TZ="UTC")),
        database("b", readinessProbe=_PROBE | {"failureThreshold": 1}),
        database("b", livenessProbe=_PROBE),
        database("b", resources={"limits": {"memory": "128Mi"}}),
        database("b", volumeMounts=[{"name": "b-data", "mountPath": "/var/lib/other"}]),
        database("b", pod={"volumes": [{"name": "b-data", "emptyDir": {}}]}),
        database("b", pod={"terminationGracePeriodSeconds": 1}),
        database("b", pod={"nodeSelector": {"disk": "ssd"}}),
        database("b", pod=apart_from("b")),
        database("b", size="2Gi"),
        database("b", replicas=2),
        database("b")[:2],
        [*database("b"), pdb("b", minAvailable=1)],
        [*database("b"), deployment("web", pod=apart_from("b"))],
        [each | {"spec": each["spec"] | {"strategy": {"type": "Recreate"}}} for each in database("b")[:1]]
        + database("b")[1:],
    ],
)
def test_any_other_difference_is_another_shape(other: list[Object]) -> None:
    assert thinned(*database("a"), *other)[1] == {}


@pytest.mark.parametrize(
    ("image", "port", "safe", "hasty"),
    [
        ("mongo:7", 27017, {"URL": "mongodb://{}/shop?w=majority"}, {"URL": "mongodb://{}/shop?w=1"}),
        ("apache/kafka", 9092, {"KAFKA_BROKERS": "{}:9092"}, {"KAFKA_BROKERS": "{}:9092", "KAFKA_ACKS": "1"}),
    ],
)
def test_what_its_clients_wait_for_belongs_to_a_servers_shape(image, port, safe, hasty) -> None:
    def with_client(name, variables):
        client = deployment(
            f"of-{name}", "shop:1", env=env(**{key: text.format(name) for key, text in variables.items()})
        )
        return [deployment(name, image, ports=[{"containerPort": port}]), service(name, port), client]

    assert thinned(*with_client("a", safe), *with_client("b", safe), *with_client("c", hasty))[1] == {"b": "a"}


def test_a_program_is_more_than_its_pod_and_a_stand_in_is_not() -> None:
    programs = [deployment(name, f"shop/{name}:1", 2) for name in "ab"]
    workers = [deployment(name, "shop/worker:1", 2, args=[name]) for name in "ab"]
    assert (thinned(*programs)[1], thinned(*workers)[1]) == ({}, {})
    assert thinned(*programs, stand_ins="a b")[1] == {"b": "a"}
    assert thinned(deployment("a", "mongo:7"), deployment("b"), stand_ins="a b")[1] == {}
    assert thinned(deployment("a"), deployment("b"))[1] == {"b": "a"}


def test_a_server_that_a_program_uses_keeps_the_drills_that_test_the_program() -> None:
    shop = [each for name in "ab" for each in (*database(name), deployment(f"{name}-web", env=env(DB_HOST=name)))]
    planned, alike = thinned(*shop)
    own_drills = ["drain", "outage", "hang", "failover", "cold-start", "outage+delete"]
    assert (alike, drills_of(planned, "b")) == ({"b": "a"}, own_drills)
    planned, alike = thinned(*shop, drills=("kill", "rollout"))
    assert (alike, drills_of(planned, "b")) == ({}, ["kill", "rollout"])


def shortened(*objects: Object) -> tuple[dict, Any]:
    inventory = inventory_of(*objects)
    adapted = adapt(inventory, Supply({"mysql:8.0": Provided(), "rabbitmq:3.12": Provided(), "shop/app:1": Provided()}))
    return shorten_delays(adapted, inventory), adapted


def test_a_single_servers_readiness_delay_is_shortened_and_the_report_says_so() -> None:
    found = database("a", livenessProbe=_PROBE | {"periodSeconds": 10})
    delays, adapted = shortened(*found)
    (container,) = adapted.objects[known(found[0])]["spec"]["template"]["spec"]["containers"]
    assert [container[each]["initialDelaySeconds"] for each in ("readinessProbe", "livenessProbe")] == [5, 45]
    assert (delays[known(found[0])].real_s, _PROBE["initialDelaySeconds"]) == (45, 45)
    assert "shortened from 45 to 5" in adapted.notes()[0]


@pytest.mark.parametrize(
    "objects",
    [
        [deployment("web", readinessProbe=_PROBE)],
        [deployment("broker", "rabbitmq:3.12", readinessProbe=_PROBE | {"initialDelaySeconds": 25})],
        database("a", replicas=2),
        database("a", image="mysql:5.7"),
        database("a", readinessProbe=_PROBE | {"initialDelaySeconds": 10}),
        database("a", lifecycle={"postStart": {"exec": {"command": ["/create-users"]}}}),
        database("a", command=["sh", "-c", "(sleep 30; mysql < /users.sql) & exec docker-entrypoint.sh mysqld"]),
    ],
)
def test_a_delay_that_may_cover_something_stays(objects: list[Object]) -> None:
    assert shortened(*objects)[0] == {}


def test_the_rollout_has_the_real_delay_and_so_comes_last() -> None:
    found, sent = database("a"), []
    delays, adapted = shortened(*found)
    sample = Sample(shared=False, answer=lambda _method, _path, body: sent.append(body) or b"")
    platform = sample.run(adapted.objects[known(found[0])], *found[1:])
    platform.delays = dict(delays)
    status = {"containerStatuses": [{"state": {"running": {"startedAt": "2020-01-01T00:00:00Z"}}}]}
    sample.put(PODS, sample.pod("a-0") | {"status": sample.pod("a-0")["status"] | status})
    assert platform.end_of_delay_s(platform.workloads[0]) < 0

    planned, _ = thinned(*found)
    assert [drill.option for drill, _ in turns_of(planned, ())] == ["kill", "drain", "rollout", "power-loss"]
    *_, (drill, targets) = turns_of(planned, (), delays)
    assert drill is rollout.DRILL
    sample.left_out[Activity.LEDGERS] = "no server answers here"
    attempt = Attempt(platform, platform.recorder, targets, lambda: None)
    drill.inject(attempt)
    assert sent[0]["spec"]["template"]["spec"]["containers"][0]["readinessProbe"] == _PROBE
    assert platform.end_of_delay_s(platform.workloads[0]) is None
    drill.restore(attempt, ())
    assert sent[1][-1]["value"] == 5, "a rollout that is stuck returns to the old ReplicaSet"


@pytest.mark.parametrize(("strategy", "taints"), [("RollingUpdate", 4), ("Recreate", 0)])
def test_a_successor_gets_no_volume_by_sharing_the_old_pods_node(strategy: str, taints: int) -> None:
    sent, (found, *others) = [], database("a")
    sample = Sample(shared=False, answer=lambda _method, _path, body: sent.append(body) or b"")
    sample.left_out[Activity.LEDGERS] = "no server answers here"
    sample.put(NODES, {"metadata": {"name": NODE}, "spec": {}})
    platform = sample.run(found | {"spec": found["spec"] | {"strategy": {"type": strategy}}}, *others)
    rollout.DRILL.inject(Attempt(platform, platform.recorder, [DrillTarget(platform.workloads[0], ())], lambda: None))
    assert len(sent[0]["spec"].get("taints", ())) == taints


def test_a_program_waits_for_every_server_that_it_may_need() -> None:
    def elsewhere(*objects: Object) -> list[Object]:
        return [each | {"metadata": each["metadata"] | {"namespace": "files"}} for each in objects]

    inventory = inventory_of(
        *database("a"),
        deployment("web", env=env(DB_HOST="a")),
        deployment("silent"),
        *elsewhere(*database("b"), deployment("setup", env=env(DB_HOST="b")), deployment("unnamed", "redis:7")),
    )
    awaited = awaited_servers(inventory, {each.workload.id for each in inventory.servers})
    names = {each.name: sorted(one.name for one in servers) for each, servers in awaited.items()}
    assert [names[each] for each in ("web", "setup", "silent")] == [
        ["a", "unnamed"],
        ["b", "unnamed"],
        ["a", "b", "unnamed"],
    ]
