"""Charts and folders that do not build as they stand, or that are not where sim first looks."""

from __future__ import annotations

import pytest

from tests.unit.samples.repositories import app, chart, deployment, made, verified

_NEEDS_A_SECTION = app("web") + "# {{ .Values.cluster.domain }}\n"
_HELMFILE = "releases:\n  - name: web\n    chart: charts/web\n"


@pytest.mark.parametrize(
    ("beside", "exit_code"),
    [
        ({"helmfile.yaml.gotmpl": _HELMFILE}, 3),
        ({"deploy.sh": 'helm upgrade web charts/web \\\n  -f "$VALUES"'}, 3),
        ({"deploy.sh": "helm upgrade web charts/web"}, 1),
    ],
    ids=["Helmfile", "a script with values", "a script without"],
)
def test_a_chart_may_get_its_values_when_it_is_installed(beside, exit_code):
    found = verified(chart("charts/web", _NEEDS_A_SECTION) | beside, "charts/web")
    assert (found.exit_code, "build-failed" in found.undecided) == (exit_code, exit_code == 3)


def test_a_chart_gets_the_api_that_it_insists_on():
    check = '{{ if not (.Capabilities.APIVersions.Has "example.org/v1/Thing") }}\n{{ fail "install it" }}\n{{ end }}\n'
    assert verified(chart("web", check + app("web"))).units == {"web": 1}


@pytest.mark.parametrize(
    ("choice", "exit_code"),
    [
        ('{{ .Capabilities.APIVersions.Has "policy/v1/PodDisruptionBudget" | ternary "v1" "v1beta1" }}', 0),
        ('{{ .Capabilities.APIVersions.Has "policy/v1beta1" | ternary "v1beta1" "v1" }}', 0),
        ("v1beta1", 1),
    ],
)
def test_a_chart_may_ask_the_cluster_for_its_api_version(choice, exit_code):
    spec = {"maxUnavailable": 1, "selector": {"matchLabels": {"app": "web"}}}
    budget = made("policy/CHOICE", "PodDisruptionBudget", "web", spec=spec).replace("CHOICE", choice)
    assert verified(chart("web", app("web") + budget), "web").exit_code == exit_code


@pytest.mark.parametrize(("arguments", "workloads"), [((), 1), (("web", "--set", "auth.key=change-me"), 0)])
def test_a_value_that_a_refusal_names_is_made_up_unless_the_user_has_set_it(arguments, workloads):
    check = '{{ if eq .Values.auth.key "change-me" }}{{ fail "auth.key must be changed" }}{{ end }}\n'
    found = verified(chart("web", check + app("web"), "auth: {key: change-me}"), *arguments)
    assert (found.units, "auth.key" in found.not_read) == ({"web": workloads}, True)


def test_the_values_of_environments_may_lie_beside_the_only_chart():
    files = chart("helm/web", app("web", target="TARGET"), "target: http")
    found = verified(files | {"helm/values-prod.yaml": "target: htp", "helm/values-dev.yaml": "target: 80"})
    assert (list(found.units), found.undecided) == (["helm/web:prod", "helm/web:dev"], {"service-port-unknown"})


def test_files_that_are_named_after_environments_are_alternatives():
    found = verified({f"k8s/web-{name}.yaml": app(f"web-{name}") for name in ("production", "staging")})
    assert found.units == {"k8s/web-production.yaml": 1, "k8s/web-staging.yaml": 1}


def test_manifests_may_be_in_a_hidden_folder():
    assert verified({".k8s/web.yaml": app("web"), ".cache/api.yaml": app("api")}).units == {".k8s": 1}


@pytest.mark.parametrize(("created", "is_missing"), [("token", False), ("other", True)])
def test_a_job_may_create_a_secret(created, is_missing):
    command = ["kubectl", "create", "secret", "generic", created]
    pod = {"restartPolicy": "Never", "containers": [{"name": "main", "image": "kubectl:1", "command": command}]}
    job = made("batch/v1", "Job", "setup", spec={"template": {"spec": pod}})
    found = verified({"all.yaml": job + deployment("web", envFrom=[{"secretRef": {"name": "token"}}])})
    assert any(each["rule"] == "reference-missing" for each in found.of("FAIL", "warning", "note")) is is_missing


def test_a_chart_gets_the_name_of_its_release_in_helmfile():
    releases = "releases:\n  - name: other\n    chart: elsewhere\n"
    releases += "  - chart: charts/web\n    labels:\n      name: x\n    name: shop\n"
    check = '{{ if ne .Release.Name "shop" }}{{ .Values.no.such }}{{ end }}\n'
    assert verified(chart("charts/web", check + app("web")) | {"helmfile.yaml": releases}).units == {"charts/web": 1}


@pytest.mark.parametrize(
    ("schema", "exit_code"), [('{"$ref": "https://example.invalid/s"}', 0), ('{"type": "array"}', 1)]
)
def test_helm_downloads_no_schema(schema, exit_code):
    found = verified(chart("web", app("web")) | {"web/values.schema.json": schema}, "web")
    assert (found.exit_code, "not validated" in found.not_read) == (exit_code, not exit_code)
