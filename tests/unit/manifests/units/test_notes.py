"""What is true but expected is a note. Each case is beside a twin in which the same finding stays a warning."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from sim.cli.audit import audit
from sim.cli.runs.judge import judge
from tests.unit.samples.repositories import (
    IN_GIT,
    app,
    application,
    chart,
    deployment,
    kustomization,
    made,
    service,
    verified,
    write,
)

LATEST = Path("reports/verify/latest")
_UNPINNED = deployment("web", image="example.org/web")
_SECRET = made("v1", "Secret", "web", stringData={"password": "VALUE"}).replace("VALUE", "{{ .Values.password }}")


def _severity(found, rule):
    (severity,) = {each["severity"] for each in found.report["results"] if each["rule"] == rule}
    return severity


def _environments(other, manifests=_UNPINNED):
    return {"k8s/prod/all.yaml": app("web"), f"k8s/{other}/all.yaml": manifests}


def _sim(command, *words):
    ran = CliRunner().invoke(command, words, standalone_mode=False, catch_exceptions=False)
    return ran.return_value, ran.stdout


@pytest.mark.parametrize(("environment", "severity"), [("dev", "note"), ("local", "note"), ("staging", "warning")])
def test_a_warning_only_of_a_development_unit_is_a_note(environment, severity):
    assert _severity(verified(_environments(environment)), "image-not-pinned") == severity


def test_it_is_a_warning_when_that_unit_is_asked_for():
    assert "image-not-pinned" in verified(_environments("dev"), ".", "--unit", "k8s/dev").warnings


def test_a_warning_that_production_shares_stays_one():
    files = {"base/kustomization.yaml": kustomization("all.yaml"), "base/all.yaml": _UNPINNED}
    files |= {f"overlays/{name}/kustomization.yaml": kustomization("../../base") for name in ("dev", "prod")}
    assert _severity(verified(files), "image-not-pinned") == "warning"


def test_an_error_of_a_development_unit_stays_one():
    assert verified(_environments("dev", app("web", target="htp"))).exit_code == 1


@pytest.mark.parametrize(
    ("fields", "arguments", "severity"),
    [
        ({"home": "https://example.org"}, (), "note"),
        ({"home": "https://example.org"}, ("web", "-f", "mine.yaml"), "warning"),
        ({}, (), "warning"),
    ],
    ids=["published", "with the user's values", "in-house"],
)
def test_the_default_password_of_a_chart(fields, arguments, severity):
    files = chart("web", _SECRET + app("web"), "password: k3x9q7w2", **fields) | {"mine.yaml": "password: z8y7x6w5"}
    assert _severity(verified(files, *arguments), "secret-in-manifest") == severity


@pytest.mark.parametrize(("image", "severity"), [("{{ .Values.image }}", "note"), ("example.org/web", "warning")])
def test_an_image_that_no_value_replaces_is_the_charts_fault(image, severity):
    template = deployment("web", image="IMAGE").replace("IMAGE", image)
    files = chart("web", template, "image: example.org/web", home="https://example.org")
    assert _severity(verified(files), "image-not-pinned") == severity


@pytest.mark.parametrize(
    ("name", "text", "severity"),
    [
        ("skaffold.yaml", "apiVersion: skaffold/v3\nbuild: {artifacts: [{image: example.org/web}]}", "note"),
        ("deploy.sh", "kubectl set image deployment/web main=$IMAGE", "note"),
        ("deploy.sh", "kubectl set image deployment/web-admin main=$IMAGE", "warning"),
    ],
)
def test_a_pipeline_may_set_the_tag(name, text, severity):
    assert _severity(verified({"k8s/web.yaml": _UNPINNED, name: text}), "image-not-pinned") == severity


@pytest.mark.parametrize(("beside", "severity"), [("", "note"), ("acme-staging", "warning")])
def test_a_cluster_issuer_comes_from_outside_unless_the_manifests_have_some(beside, severity):
    issuer = {"issuerRef": {"kind": "ClusterIssuer", "name": "acme"}}
    text = app("web") + made("cert-manager.io/v1", "Certificate", "web", spec=issuer)
    text += made("cert-manager.io/v1", "ClusterIssuer", beside) if beside else ""
    assert _severity(verified({"all.yaml": text}), "resource-missing") == severity


@pytest.mark.parametrize(("kind", "severity"), [("CustomResourceDefinition", "note"), ("ConfigMap", "warning")])
def test_an_operators_bundle_may_run_as_root(kind, severity):
    beside = made("v1" if kind == "ConfigMap" else "apiextensions.k8s.io/v1", kind, "things.example.org")
    text = beside + deployment("operator", securityContext={"runAsUser": 0})
    assert _severity(verified({"all.yaml": text}), "container-privileged") == severity


@pytest.mark.parametrize(("key", "severity"), [("username", "note"), ("password", "warning")])
def test_a_secret_may_hold_nothing_secret(key, severity):
    text = app("web") + made("v1", "Secret", "web", stringData={key: "k3x9q7w2"})
    assert _severity(verified({"all.yaml": text}), "secret-in-manifest") == severity


@pytest.mark.parametrize(("option", "severity"), [("CreateNamespace=true", "note"), ("Prune=true", "warning")])
def test_an_application_may_create_its_namespace(option, severity):
    creating = application("shop", "shop").replace("spec:\n", f"spec:\n  syncPolicy: {{syncOptions: [{option}]}}\n")
    files = IN_GIT | {"argo/shop.yaml": creating, "shop/all.yaml": app("web") + made("v1", "Namespace", "other")}
    assert _severity(verified(files), "namespace-missing") == severity


@pytest.mark.parametrize(
    ("account", "severity"), [("cloud-access", "note"), ("uploadr", "warning"), ("web", "warning")]
)
def test_an_account_comes_from_outside_unless_it_is_misspelt_or_forgotten(account, severity):
    text = deployment("web", pod={"serviceAccountName": account}) + made("v1", "ServiceAccount", "uploader")
    assert _severity(verified({"all.yaml": text}), "reference-missing") == severity


def test_each_format_has_a_note_and_the_last_screen_only_counts_it():
    found = verified(_environments("dev"))
    assert [(cause["key"], cause["severity"]) for cause in found.report["causes"]] == [("image-not-pinned", "note")]
    (sarif,) = json.loads(next(LATEST.glob("*.sarif")).read_text())["runs"]
    assert [result["level"] for result in sarif["results"]] == ["note"]
    assert "not pinned" in next(LATEST.glob("*.html")).read_text().partition('id="expected"')[2]
    _, screen = _sim(judge, str(LATEST))
    assert ("1 note" in screen, "not pinned" in screen) == (True, False)
    assert "NOTE  An image is not pinned" in _sim(judge, str(LATEST), "--all")[1]


@pytest.mark.parametrize(("environment", "fails"), [("dev", False), ("staging", True)])
def test_only_a_warning_fails_with_strict(environment, fails):
    found = verified(_environments(environment), ".", "--strict")
    assert (found.report["verdict"] == "FAIL") is fails
    assert ("<failure" in next(LATEST.glob("*.xml")).read_text()) is fails
    assert _sim(audit, ".", "--no-server", "--strict")[0] == found.exit_code


def test_the_audit_lists_a_note_with_all():
    write(_environments("dev"))
    short, whole = (_sim(audit, ".", "--no-server", *more)[1] for more in ((), ("--all",)))
    assert ("1 note" in short, "not pinned" in short, "not pinned" in whole) == (True, False, True)


def test_an_entry_goes_on_accepting_it():
    found = verified(_environments("dev") | {"sim-accepted.yaml": "- {cause: image-not-pinned, reason: ours}"})
    assert [each["accepted"] for each in found.of("FAIL", "note")] == ["ours"]


@pytest.mark.parametrize(("environment", "exit_code"), [("dev", 0), ("staging", 1)])
def test_a_new_note_is_not_worse(environment, exit_code):
    earlier = verified(_environments(environment, app("web", target=80))).report["report"]
    assert verified(_environments(environment), ".", "--against", earlier).exit_code == exit_code


@pytest.mark.parametrize(
    ("readme", "severity"),
    [("Shop is a sample microservice application.", "note"), ("Shop has an example.", "warning")],
)
def test_the_passwords_of_a_sample_application(readme, severity):
    secret = made("v1", "Secret", "web", stringData={"password": "s3cret-value"})
    found = verified(IN_GIT | {"README.md": readme, "k8s/all.yaml": app("web") + secret})
    assert _severity(found, "secret-in-manifest") == severity


def test_a_reason_holds_for_an_object_that_each_overlay_puts_into_another_namespace():
    files = {"base/all.yaml": _UNPINNED, "base/kustomization.yaml": kustomization("all.yaml")}
    for name in ("prod", "staging"):
        files[f"overlays/{name}/kustomization.yaml"] = kustomization("../../base") + f"namespace: {name}\n"
    assert _severity(verified(IN_GIT | files), "image-not-pinned") == "warning"
    built = {"skaffold.yaml": "apiVersion: skaffold/v4\nbuild: {artifacts: [{image: example.org/web}]}"}
    assert _severity(verified(built), "image-not-pinned") == "note"


def _uses(host, name="web", image=None, **variables):
    settings = {"DB_HOST": host, **variables}
    return deployment(name, image=image, env=[{"name": key, "value": value} for key, value in settings.items()])


_DATABASE = deployment("db", image="mysql:8.0", replicas=1) + service("db", target=3306)


@pytest.mark.parametrize(
    ("files", "is_note"),
    [
        (chart("web", _uses("orders-postgresql")), True),
        ({"web/all.yaml": _uses("orders-postgresql")}, False),
        (chart("web", _uses("orders-postgresql") + _DATABASE), False),
        (chart("web", _uses("orders") + app("shop-orders")), False),
        (chart("web", _uses("order") + app("orders")), False),
    ],
    ids=["a chart", "plain files", "a server without a client", "a longer name", "a typo"],
)
def test_a_host_that_another_release_may_have(files, is_note):
    found = verified(files, "web")
    assert ("host-without-service" in found.expected, "host-without-service" in found.warnings) == (
        is_note,
        not is_note,
    )


@pytest.mark.parametrize(("host", "exit_code"), [("orders", 1), ("live-orders", 0), ("live", 0)])
def test_a_host_whose_service_kustomize_has_renamed(host, exit_code):
    files = {
        "all.yaml": _uses(host) + app("orders"),
        "kustomization.yaml": kustomization("all.yaml", namePrefix="live-"),
    }
    assert verified(files).exit_code == exit_code


@pytest.mark.parametrize(("image", "is_note"), [("example.org/web:1", True), ("example.org/other:1", False)])
def test_an_administrator_of_a_server_that_one_application_has_for_itself(image, is_note):
    found = verified({"all.yaml": _DATABASE + _uses("db", DB_USER="root") + _uses("db", "worker", image)})
    rule = "client-is-administrator"
    assert (rule in found.expected, rule in found.warnings) == (is_note, not is_note)


@pytest.mark.parametrize(("arguments", "warns"), [(("--set", "key=Zq81-given"), False), (("--set", "other=1"), True)])
def test_a_secret_whose_value_is_given_with_set(arguments, warns):
    secret = made("v1", "Secret", "web", stringData={"key": "{{ .Values.key }}"})
    found = verified(chart("web", app("web") + secret, "key: Zq81-written"), "web", *arguments)
    assert ("secret-in-manifest" in found.warnings) == warns
