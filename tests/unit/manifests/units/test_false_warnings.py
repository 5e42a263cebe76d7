"""Findings that real repositories got wrongly, each beside the manifests for which it is right."""

from __future__ import annotations

import pytest

from tests.unit.samples.repositories import app, chart, deployment, made, verified


@pytest.mark.parametrize(
    ("key", "value", "is_reported"),
    [
        ("key", "{{ randAlphaNum 32 }}", False),
        ("key", '{{ required "give it" .Values.key }}', False),
        ("start.sh", "exec web --port 80", False),
        ("start.sh", "exec mysql -u root -pk3x9q7", True),
        ("key", "k3x9q7", True),
    ],
)
def test_a_secret_is_in_the_manifests_only_if_its_value_is(key, value, is_reported):
    secret = made("v1", "Secret", "web", stringData={key: "VALUE"}).replace("VALUE", value)
    assert ("secret-in-manifest" in verified(chart("web", secret + app("web"))).warnings) is is_reported


@pytest.mark.parametrize(
    ("name", "value", "is_reported"),
    [
        ("ADMIN_PASSWORD_MODE", "keepUpdated", False),
        ("REGISTRY_CREDENTIAL_USERNAME", "harbour", False),
        ("ORDERS_ROUTING_KEY", "orders.placed", False),
        ("PAGER_ROUTING_KEY", "r0a1b2c3d4e5f6a7b8c9", True),
    ],
)
def test_not_every_key_is_a_password(name, value, is_reported):
    found = verified({"web.yaml": deployment("web", env=[{"name": name, "value": value}])})
    assert ("password-literal" in found.warnings) is is_reported


@pytest.mark.parametrize(("key", "is_reported"), [("pictures", False), ("thumbs", True)])
def test_a_dependency_reads_the_values_under_its_alias(key, is_reported):
    needs = [{"name": "thumbs", "alias": "pictures", "version": "0.1.0", "repository": "file://../thumbs"}]
    files = chart("site", app("site"), dependencies=needs) | chart(
        "thumbs", app("thumbs", target="TARGET"), "target: http"
    )
    found = verified(files | {"given.yaml": f"{key}: {{target: http}}"}, "site", "-f", "given.yaml")
    assert ("value-ignored" in found.warnings) is is_reported


@pytest.mark.parametrize("is_mounted", [True, False])
def test_pods_wait_only_for_a_secret_that_is_mounted(is_mounted):
    pod = {"volumes": [{"name": "tls", "secret": {"secretName": "tls"}}]}
    mounts = [{"name": "tls", "mountPath": "/tls"}] if is_mounted else []
    found = verified({"web.yaml": deployment("web", pod=pod, volumeMounts=mounts)})
    assert ("reference-missing" in found.expected) is is_mounted


@pytest.mark.parametrize(("spec", "is_error"), [({"ttlSecondsAfterFinished": 30}, False), ({}, True)])
def test_a_job_that_is_soon_deleted_only_delays_a_drain(spec, is_error):
    pod = {"restartPolicy": "Never", "containers": [{"name": "main", "image": "example.org/web:1"}]}
    job = made(
        "batch/v1", "Job", "migrate", spec=spec | {"template": {"metadata": {"labels": {"app": "web"}}, "spec": pod}}
    )
    pdb = made(
        "policy/v1",
        "PodDisruptionBudget",
        "web",
        spec={"maxUnavailable": 1, "selector": {"matchLabels": {"app": "web"}}},
    )
    found = verified({"web.yaml": deployment("web") + job + pdb})
    assert (bool(found.errors), bool(found.of("FAIL", "note"))) == (is_error, not is_error)


@pytest.mark.parametrize(("created", "is_reported"), [("shop", False), ("other", True)])
def test_an_init_script_may_create_the_user_of_a_variable(created, is_reported):
    def env(**values):
        return [{"name": name, "value": value} for name, value in values.items()]

    script = made("v1", "ConfigMap", "init", data={"init.sh": 'psql -c "CREATE USER ${APP_USER}"'})
    database = deployment(
        "db",
        image="postgres:16",
        replicas=1,
        pod={"volumes": [{"name": "init", "configMap": {"name": "init"}}]},
        volumeMounts=[{"name": "init", "mountPath": "/docker-entrypoint-initdb.d"}],
        env=env(POSTGRES_USER="admin", POSTGRES_PASSWORD="k3x9q7", APP_USER=created),
    )
    service = made("v1", "Service", "db", spec={"selector": {"app": "db"}, "ports": [{"port": 5432}]})
    found = verified(
        {"all.yaml": script + database + service + deployment("web", env=env(DB_HOST="db", DB_USER="shop"))}
    )
    assert ("client-account-unknown" in found.warnings) is is_reported


@pytest.mark.parametrize(
    ("elsewhere", "errors"),
    [(made("v1", "ConfigMap", "blue"), 1), (deployment("blue"), 0)],
    ids=["without pods", "a workload"],
)
def test_only_what_has_pods_may_supply_those_of_a_service(elsewhere, errors):
    selecting = made("v1", "Service", "ferry", spec={"selector": {"app": "blue"}, "ports": [{"port": 80}]})
    files = {"ferry/all.yaml": deployment("ferry-web") + selecting}
    for environment in ("dev", "prod"):
        files[f"gate/{environment}/all.yaml"] = deployment("gate", environment) + elsewhere
    assert [rule for rule, _ in verified(files).errors].count("service-without-pods") == errors


@pytest.mark.parametrize(("value", "is_reported"), [("yes", False), ("pool", True)])
def test_a_switch_is_no_host(value, is_reported):
    found = verified({"web.yaml": deployment("web", env=[{"name": "LOG_HOSTNAME", "value": value}])})
    assert ("host-without-service" in found.warnings) is is_reported
