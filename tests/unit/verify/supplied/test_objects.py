"""The Secrets, ConfigMaps and node pools that sim supplies, and the mistakes that it does not cover up."""

from __future__ import annotations

import pytest

from sim.manifests.audit.audit import audit_set
from sim.manifests.discover.connections.spelling import misspelling_of
from sim.support.redaction import GATE
from tests.unit.samples.verifications.verify_live_sample import deployment, made
from tests.unit.verify.supplied.samples import object_of, supplied, titles, unit_of, variables_of, web


def secret(name, *keys, namespace="shop", kind="Secret"):
    field = "stringData" if kind == "Secret" else "data"
    return made(kind, name, namespace=namespace, **{field: dict.fromkeys(keys, "x")})


def severities(folder, *objects):
    findings = audit_set(unit_of(folder, *objects).manifests, folder).findings
    return [each.severity.value for each in findings if each.rule.name == "reference-missing"]


@pytest.mark.parametrize(
    "other", ["order-db", "ordres-db", "orders-bd", "ordersdb", "orders-dbb", "orders_db", "orderz-db"]
)
def test_one_slip_is_a_misspelling(other):
    assert misspelling_of("orders-db", [other]) == other


@pytest.mark.parametrize(
    ("name", "other"), [("db-ro", "db-rw"), ("shard1", "shard2"), ("db", "db2"), ("orders-db", "users-db"), ("a", "a")]
)
def test_a_sibling_is_none(name, other):
    assert not misspelling_of(name, [other])


@pytest.mark.parametrize(
    "beside",
    [
        secret("order-db", "token"),
        secret("orders-db", "token", namespace="other"),
        secret("orders-db", "token", kind="ConfigMap"),
        secret("prod-orders-database", "token"),
    ],
)
def test_a_reference_that_means_an_object_of_the_manifests_stays_a_warning(tmp_path, beside):
    reader = web(TOKEN="<orders-db/token")
    assert supplied(tmp_path, reader, beside).inventory is None
    assert severities(tmp_path, reader, beside) == ["warning"]


@pytest.mark.parametrize("beside", [secret("mail", "user"), secret("orders-db", "level", kind="ConfigMap")])
def test_any_other_is_supplied_and_a_note(tmp_path, beside):
    reader = web(TOKEN="<orders-db/token")
    assert titles(supplied(tmp_path, reader, beside)) == ["Secret shop/orders-db"]
    assert severities(tmp_path, reader, beside) == ["note"]


def test_of_two_absent_secrets_that_nearly_agree_the_settings_can_vouch_for_both(tmp_path):
    reader = web(A="<order-db/a", B="<orders-db/b", C="<orders-db/c")
    assert titles(supplied(tmp_path, reader)) == ["Secret shop/orders-db"]
    assert len(titles(supplied(tmp_path, reader, settings="[supply.values.order-db]"))) == 2


def test_a_key_that_an_object_lacks_is_not_supplied(tmp_path):
    (tmp_path / ".env").write_text("TOKEN=given")
    objects = web(TOKEN="<app/token"), secret("app", "tokn")
    assert supplied(tmp_path, *objects, settings='supply.env_file = ".env"').inventory is None


def test_what_an_operator_makes_is_left_to_it(tmp_path):
    cluster = made("Cluster", "pg", "postgresql.cnpg.io/v1", spec={"instances": 1})
    assert supplied(tmp_path, cluster, web(DATABASE_URL="<pg-app/uri")).inventory is None


def test_a_value_comes_from_the_settings_then_the_env_file_then_its_meaning(tmp_path, monkeypatch):
    monkeypatch.setenv("OWN", "of this process")
    (tmp_path / ".env").write_text("first=file\nSECOND='${OWN}'\n")
    settings = 'supply = {env_file = ".env", values = {"shop/app" = {first = "settings"}, absent = {}}}'
    reader = web(FIRST="<app/first", SECOND="<app/second", SMTP_PORT="<app/p", JWT_PRIVATE_KEY="<app/k", SALT="<app/s")
    supplies = supplied(tmp_path, reader, settings=settings)
    values = variables_of(supplies)
    assert (values["FIRST"], values["SECOND"], values["SMTP_PORT"]) == ("settings", "${OWN}", "8080")
    assert "PRIVATE KEY" in values["JWT_PRIVATE_KEY"]
    assert len(values["SALT"]) == 32
    assert all(map(GATE.knows, ("settings", values["SALT"])))
    assert [guess.keys for guesses in supplies.guesses.values() for guess in guesses] == [("k", "p", "s")]
    assert [note.split()[0] for note in supplies.unused.values()] == ["supply.values.absent"]


def test_a_volume_gets_the_files_that_its_container_names(tmp_path):
    volumes = [
        {"name": "keys", "secret": {"secretName": "keys"}},
        {"name": "data", "persistentVolumeClaim": {"claimName": "data"}},
    ]
    pod = {"volumes": volumes, "serviceAccountName": "cloud-role"}
    reader = deployment(
        "web", pod=pod, args=["--token-file=/run/keys/token"], volumeMounts=[{"name": "keys", "mountPath": "/run/keys"}]
    )
    supplies = supplied(tmp_path, reader)
    assert sorted(titles(supplies)) == [
        "PersistentVolumeClaim shop/data",
        "Secret shop/keys",
        "ServiceAccount shop/cloud-role",
    ]
    assert list(object_of(supplies, "Secret", "keys")["stringData"]) == ["token"]


@pytest.mark.parametrize(
    ("terms", "pools"),
    [
        ([[("pool", "In", "db"), ("kubernetes.io/os", "In", "linux")]], ["node pool pool=db"]),
        ([[("kubernetes.io/arch", "In", "arm64")]], ["node pool kubernetes.io/arch=arm64"]),
        ([[("pool", "In", "db")], [("kubernetes.io/arch", "In", "amd64")]], []),
        ([[("pool", "NotIn", "spot")]], []),
        ([[("kubernetes.io/os", "In", "windows")]], []),
    ],
)
def test_a_node_pool_is_supplied_where_no_node_would_match(tmp_path, terms, pools):
    written = [
        {"matchExpressions": [{"key": key, "operator": operator, "values": [value]} for key, operator, value in term]}
        for term in terms
    ]
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": written}}}
    supplies = supplied(tmp_path, deployment("web", pod={"affinity": affinity}))
    assert titles(supplies) == pools
    if pools:
        assert terms[0][0][0] not in str(object_of(supplies, "Deployment", "web"))


def test_what_a_job_creates_is_left_to_it(tmp_path):
    job = deployment("setup", command=["kubectl", "create", "secret", "generic", "keys"]) | {
        "kind": "Job",
        "apiVersion": "batch/v1",
    }
    assert supplied(tmp_path, job, web(KEY="<keys/key")).inventory is None
