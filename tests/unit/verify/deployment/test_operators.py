"""Which operators a verification runs, what it takes from them as workloads, and what it says of those."""

from __future__ import annotations

from concurrent.futures import Future
from dataclasses import replace
from types import SimpleNamespace

import pytest

from sim.cluster.drilled import Provided
from sim.engine.images.lock import load_lock
from sim.errors import RigError
from sim.history import Outcome
from sim.manifests.discover.clusters import clusters_of, writers_to
from sim.manifests.discover.created import Created
from sim.manifests.discover.observed import Observed
from sim.manifests.pods import Pods
from sim.verify.checks.operated import with_operators_advice
from sim.verify.checks.starts.judge import judge_starts
from sim.verify.checks.survives.data.failover import judge_failover
from sim.verify.checks.survives.workloads import judge_survives
from sim.verify.deployment.adaptations import Supply, adapt
from sim.verify.deployment.operators.adapting import adapt_to_operators
from sim.verify.deployment.operators.choice import (
    may_create_workloads,
    operators_to_install,
    own_operators,
    side_operators,
)
from sim.verify.deployment.operators.preparation import install_operators
from sim.verify.events import operations as ops
from sim.verify.events.drill_names import DRAINED
from sim.verify.options import LiveOptions
from sim.verify.saved.inventory import Places, reduced
from tests.unit.samples.verifications.verify_live_sample import (
    deployment,
    env,
    inventory_of,
    known,
    made,
    outcomes,
    seen,
    service,
)
from tests.unit.verify.checks.survives.survives_helpers import drill
from tests.unit.verify.supplied.samples import object_of, supplied, web

GROUP = "postgresql.cnpg.io"
DEFINITION = made("CustomResourceDefinition", f"clusters.{GROUP}", "apiextensions.k8s.io/v1", spec={"group": GROUP})


def cluster(**spec):
    return made("Cluster", "pg", f"{GROUP}/v1", spec={"instances": 2, **spec})


def running(*others, roles=("primary", "replica")):
    container = {"name": "postgres", "image": "cloudnative-pg/postgresql:17", "env": env(PGDATA="/data")}
    pods = [{"metadata": {"labels": {"of": "pg", "role": role}}, "spec": {"containers": [container]}} for role in roles]
    selectors = {"pg-r": {"of": "pg"}, "pg-ro": {"role": "replica"}, "pg-rw": {"role": "primary"}}
    objects = [
        made("Service", name, spec={"selector": by, "ports": [{"port": 5432}]}) for name, by in selectors.items()
    ]
    resource = known(cluster())
    created = Created(resource, {known(each): each for each in objects}, {resource: pods})
    observed = Observed(
        workload=resource, container="postgres", software="postgresql", port=5432, has_own_replicas=len(roles) > 1
    )
    inventory = inventory_of(cluster(), *others).with_created([created]).with_observed([observed])
    return inventory.with_objects([made("Secret", "pg-app", stringData={"password": "generated-here"})])


def operator(name="manager", group=GROUP, verb="patch"):
    rbac = "rbac.authorization.k8s.io/v1"
    subjects = [{"kind": "ServiceAccount", "name": name}]
    return [
        deployment(name, "operator:1", pod={"serviceAccountName": name}),
        made("Role", name, rbac, rules=[{"apiGroups": [group], "verbs": [verb]}]),
        made("RoleBinding", name, rbac, roleRef={"kind": "Role", "name": name}, subjects=subjects),
    ]


def adapted_for(installed, *objects, images=()):
    inventory = inventory_of(*objects)
    adapted = adapt(inventory, Supply(dict.fromkeys(images, Provided())))
    adapt_to_operators(adapted, inventory, installed, {})
    return adapted


def test_nothing_is_installed_without_a_custom_resource():
    inventory = inventory_of(web(), DEFINITION, made("ExternalSecret", "db", "external-secrets.io/v1"))
    assert not operators_to_install(inventory)
    assert not may_create_workloads(inventory)


@pytest.mark.parametrize(
    ("beside", "is_own"),
    [
        ([], False),
        ([DEFINITION], False),
        (operator(), False),
        ([DEFINITION, *operator()], True),
        ([DEFINITION, *operator("dashboard", verb="watch")], False),
        ([DEFINITION, *operator("runner", "*", "*")], False),
        ([DEFINITION, *operator("pg-operator", "*", "*")], True),
    ],
)
def test_sim_installs_its_operator_unless_the_manifests_bring_one(beside, is_own):
    inventory = inventory_of(cluster(), *beside)
    assert (GROUP in own_operators(inventory)) is is_own
    assert [each.name for each in operators_to_install(inventory)] == ([] if is_own else ["cloudnative-pg"])


@pytest.mark.parametrize(("tag", "fits"), [("1.31.0", True), ("1.25.0", False), ("latest", False)])
def test_the_build_of_an_operator_stands_only_for_its_own_version(tag, fits):
    entry = load_lock().component("cloudnative-pg")
    assert entry.is_repository_of(f"mirror.example/cloudnative-pg/cloudnative-pg:{tag}") is fits


def _without_an_image(name, resource, notes):
    under_way = Future()
    under_way.set_exception(RigError("No image.", evidence="403 Forbidden"))
    context = SimpleNamespace(
        once=lambda _: {name: under_way},
        say=print,
        note=notes.append,
        inventory=inventory_of(resource),
        options=LiveOptions(),
    )
    return install_operators(context, None)


def test_an_operator_that_was_not_compiled_has_its_stand_in_and_a_note():
    notes = []
    assert not _without_an_image("cert-manager", _CERTIFICATE, notes).why_not
    assert 'operators = ["cert-manager"]' in notes[0]


def test_an_operator_that_cannot_be_built_gives_its_reason():
    installed = _without_an_image("cloudnative-pg", cluster(), [])
    assert not installed.running
    assert installed.why_not == {GROUP: "CloudNativePG was not installed: No image. 403 Forbidden"}


def test_a_cluster_loses_what_leads_outside_and_the_notes_say_so():
    written = cluster(
        backup={}, bootstrap={"recovery": {"source": "s3", "owner": "shop"}}, storage={"size": "1", "storageClass": "a"}
    )
    adapted = adapted_for({GROUP}, written, DEFINITION, made("ScheduledBackup", "daily", f"{GROUP}/v1"))
    assert list(adapted.objects.values()) == [cluster(bootstrap={"initdb": {"owner": "shop"}}, storage={"size": "1"})]
    assert len(adapted.notes()) == 5
    assert "backup" in written["spec"]


@pytest.mark.parametrize("wrong", [None, 3, "text", [1], {"recovery": 1, "initdb": [], "roles": 4}])
def test_a_spec_of_the_wrong_shape_is_left_to_the_api_server(tmp_path, wrong):
    written = cluster(**dict.fromkeys(("bootstrap", "storage", "affinity", "tablespaces", "managed"), wrong))
    assert known(written) in adapted_for({GROUP}, written).objects
    assert not supplied(tmp_path, written).rows


@pytest.mark.parametrize(("kind", "used"), [("acme", "sim-issuer"), ("selfSigned", "own")])
def test_no_issuer_outside_the_cluster_is_asked(kind, used):
    issuer = made("Issuer", "own", "cert-manager.io/v1", spec={kind: {}})
    certificate = made("Certificate", "tls", "cert-manager.io/v1", spec={"issuerRef": {"name": "own"}})
    objects = adapted_for({"cert-manager.io"}, issuer, certificate).objects
    assert objects[known(certificate)]["spec"]["issuerRef"] == {"name": used}
    assert {each.name for each in objects if each.kind == "Issuer"} & {"own", "sim-issuer"} == {used}


@pytest.mark.parametrize(
    ("client", "group", "images", "is_applied"),
    [
        ({"service": {"namespace": "shop", "name": "manager"}}, GROUP, ["operator:1"], True),
        ({"service": {"namespace": "shop", "name": "manager"}}, GROUP, [], False),
        ({"service": {"namespace": "shop", "name": "manager"}}, "", ["operator:1"], False),
        ({"url": "https://hooks.example"}, GROUP, ["operator:1"], False),
    ],
)
def test_only_the_webhooks_of_a_running_operator_are_applied(client, group, images, is_applied):
    hook = {"clientConfig": client, "rules": [{"apiGroups": [group]}]}
    hooks = made("ValidatingWebhookConfiguration", "hooks", "admissionregistration.k8s.io/v1", webhooks=[hook])
    adapted = adapted_for((), cluster(), DEFINITION, *operator(), service("manager", 443), hooks, images=images)
    assert (known(hooks) in adapted.objects, not adapted.notes()) == (is_applied, is_applied)


def test_an_account_from_outside_is_supplied_and_a_misspelt_one_is_not(tmp_path):
    written = cluster(bootstrap={"initdb": {"database": "shop", "secret": {"name": "pg-account"}}})
    assert object_of(supplied(tmp_path, written), "Secret", "pg-account")["stringData"]["username"] == "shop"
    assert supplied(tmp_path, written, made("Secret", "pg-acount")).inventory is None
    assert supplied(tmp_path, cluster(), web(PASSWORD="<pg-app/password")).inventory is None


def test_its_pods_are_a_server_that_is_written_through_its_service_for_writes():
    inventory = running(web(DB_HOST="pg-rw"))
    (server,) = inventory.stateful
    assert (server.workload.replicas, server.workload.labels) == (2, {"of": "pg"})
    assert (server.services[0].id.name, server.credentials.password.text) == ("pg-rw", "generated-here")
    assert inventory.hosts[0].targets == (server.workload,)
    assert clusters_of(inventory)[0].manages_itself
    assert inventory.locate(server.services[0].id, "spec", "selector").file == "pg"
    assert reduced(inventory, Places()).servers[0].fails_over_by_operator


def test_only_a_name_that_an_absent_operator_is_known_to_create_is_excused():
    absent = inventory_of(cluster())
    for inventory, name, is_excused in ((absent, "pg-ro", True), (absent, "pg-wr", False), (running(), "pg-ro", False)):
        assert Pods(inventory.objects, inventory.workloads).named_by_operator("shop", name) is is_excused


@pytest.mark.parametrize(
    ("clients", "written"),
    [
        ([web(DB_HOST="pg-r")], ["pg-r"]),
        ([web(DB_READ_HOST="pg-r")], []),
        ([web(DB_HOST="pg-r"), made("Pooler", "pool", f"{GROUP}/v1")], []),
        ([web(DB_HOST="pg-r"), deployment("loader", args=["--target=pg-rw"])], []),
        ([web(DB_HOST="pg-rw"), web("reports", DB_HOST="pg-r")], ["pg-rw"]),
    ],
)
def test_the_service_for_reading_is_written_to_if_nobody_names_the_other(clients, written):
    inventory = running(*clients)
    assert [each.service.id.name for each in writers_to(inventory.servers[0], inventory)] == written


@pytest.mark.parametrize("outcome", [Outcome.INDETERMINATE, Outcome.FAILED])
def test_a_resource_without_ready_pods_is_never_a_pass_or_an_error(outcome):
    history = [
        seen(ops.APPLY, cluster(), ok=False, message="no matches", no_operator=True),
        replace(seen(ops.NOT_OPERATED, cluster(), message="the reason"), outcome=outcome),
    ]
    (result,) = (each for each in judge_starts(history, inventory_of(cluster())) if each.subject)
    assert (result.is_undecided, result.place.file) == (True, "pg")
    assert "the reason" in " ".join((result.message, *result.evidence))


@pytest.mark.parametrize(("slower", "outcome"), [(1, "PASS"), (7, "warning")])
def test_a_failover_is_timed_and_may_take_a_minute(slower, outcome):
    history = [replace(each, t_s=each.t_s * slower) for each in drill(cluster(replicas=2), gap_s=10, left=1)]
    history.append(seen(ops.PRIMARY, cluster(), part=DRAINED, primary="pg-2", previous="pg-1"))
    results = list(judge_survives(history, running()))
    assert outcomes(results, "service-interrupted") == [(outcome, "pg")]
    assert results[-1].numbers["failover_s"] == pytest.approx(10 * slower, rel=0.1)


def test_a_partition_without_a_failover_is_not_checked():
    detail = {"primary": "pg-1", "monitor": "its operator", "watcher": "", "fix": "", "message": ""}
    waited = replace(
        seen(ops.FAILOVER, cluster(), waited_s=121, allowed_s=120, **detail), outcome=Outcome.INDETERMINATE
    )
    assert outcomes(judge_failover([waited], running()), "no-failover") == [("UNKNOWN", "pg")]


def test_advice_is_about_the_custom_resource():
    inventory = running(roles=["primary"])
    *_, single = with_operators_advice(judge_survives(drill(cluster(replicas=1), gap_s=10), inventory), inventory)
    assert (single.rule.name, single.place.file) == ("single-point-of-failure", "pg/spec/instances")
    assert single.fix.startswith("Set spec.instances to 3")


_CERTIFICATE = made("Certificate", "site", "cert-manager.io/v1", spec={"secretName": "site-tls"})
_PROMETHEUS = made("Prometheus", "main", "monitoring.coreos.com/v1", spec={})
_WITH_TLS = deployment("api", pod={"volumes": [{"name": "tls", "secret": {"secretName": "site-tls"}}]})


@pytest.mark.parametrize(
    ("objects", "asked_for", "not_compiled"),
    [
        ([_CERTIFICATE, _PROMETHEUS, deployment("api"), cluster()], (), {"cert-manager", "prometheus-operator"}),
        ([_CERTIFICATE, _PROMETHEUS], ("cert-manager",), {"prometheus-operator"}),
        ([_CERTIFICATE, _WITH_TLS], (), set()),
        ([_PROMETHEUS, deployment("api", env=env(METRICS_URL="http://prometheus-operated:9090"))], (), set()),
    ],
)
def test_an_operator_is_compiled_only_for_a_workload_or_on_request(objects, asked_for, not_compiled):
    assert side_operators(inventory_of(*objects), asked_for) == not_compiled
