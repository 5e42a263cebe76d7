"""What sim only comes across does not fail the run, and its twin that is deployed does."""

from __future__ import annotations

import pytest

from tests.unit.samples.repositories import app, chart, deployment, made, service, verified

_WEB = {"k8s/web.yaml": app("web", "shop")}


@pytest.mark.parametrize(("path", "exit_code"), [(".", 0), ("config/live.yaml", 1)])
def test_an_encrypted_file(path, exit_code):
    assert verified(_WEB | {"config/live.yaml": "\0GITCRYPT\0abc"}, path).exit_code == exit_code


@pytest.mark.parametrize(("name", "exit_code"), [("barge", 0), ("archive", 1)])
def test_an_archive_unless_it_is_an_application(name, exit_code):
    assert verified(_WEB | {"archive/all.yaml": app(name, target="htp")}).exit_code == exit_code


@pytest.mark.parametrize(("value", "workloads"), [("site.name", 1), ("stie.name", 0)])
def test_a_value_that_is_left_empty_or_misspelt(value, workloads):
    files = chart("chart", app("web") + f"# {{{{ upper .Values.{value} }}}}\n", "site:\n  name:\n")
    found = verified(files | {"ship.sh": 'helm upgrade web chart --set site.name="$SITE"'}, "chart")
    assert (found.exit_code, found.report["workloads"]) == (3, workloads)


@pytest.mark.parametrize(("target", "exit_code"), [("http", 0), ("htp", 3)])
def test_a_scripts_values_file_and_namespace(target, exit_code):
    files = chart("chart", deployment("web") + service("web", "shop", "TARGET") + "# {{ .Values.a.b }}\n")
    files |= {
        "chart/live.yaml": f"{{target: {target}, a: {{b: 1}}}}",
        "ship.sh": "helm upgrade -i web \\\n ./chart -n shop -f chart/live.yaml",
    }
    found = verified(files)
    assert (found.exit_code, found.units) == (exit_code, {"chart:live": 1})


@pytest.mark.parametrize(
    ("verb", "name", "exit_code"), [("create", "tasks", 0), ("list", "tasks", 1), ("create", "boss-http", 1)]
)
def test_a_service_for_pods_that_are_made_at_run_time(verb, name, exit_code):
    version = "rbac.authorization.k8s.io/v1"
    role = made(version, "Role", "boss", rules=[{"apiGroups": [""], "resources": ["pods"], "verbs": [verb]}])
    subjects = [{"kind": "ServiceAccount", "name": "default"}]
    binding = made(version, "RoleBinding", "boss", roleRef={"kind": "Role", "name": "boss"}, subjects=subjects)
    assert verified({"all.yaml": deployment("boss") + role + binding + service(name)}).exit_code == exit_code


@pytest.mark.parametrize(
    ("backend", "errors"), [(app("api"), 0), ("", 0), (deployment("api"), 1)], ids=["whole", "elsewhere", "deleted"]
)
def test_a_route_to_a_workload_without_a_service(backend, errors):
    route = {"defaultBackend": {"service": {"name": "api", "port": {"number": 80}}}}
    client = deployment("web", env=[{"name": "API_URL", "value": "http://api"}])
    found = verified({"all.yaml": made("networking.k8s.io/v1", "Ingress", "api", spec=route) + client + backend})
    assert found.errors == [("backend-missing", "all.yaml")] * errors


@pytest.mark.parametrize(
    ("right", "written"), [("Service", "Service"), ("Service", "Servcie"), ("    spec:", "    spqec:")]
)
def test_a_slip_needs_no_api_server(right, written):
    found = verified({"all.yaml": (deployment("job") + made("v1", "Service", "a")).replace(right, written)})
    assert found.errors == [("manifest-refused", "all.yaml")] * (right != written)


_FROM_OUTSIDE = [{"name": "PASS", "valueFrom": {"secretKeyRef": {"name": "outside", "key": "pass"}}}]


@pytest.mark.parametrize(
    ("server", "is_weak"),
    [
        ({"image": "redis:7", "args": ["--requirepass $(PASS)"], "env": _FROM_OUTSIDE}, False),
        ({"image": "redis:7", "args": ["--maxmemory $(PASS)"], "env": _FROM_OUTSIDE}, True),
        ({"image": "mongo:7", "env": [{"name": "MONGO_INITDB_ROOT_PASSWORD", "value": "password"}]}, True),
        ({"image": "mongo:7", "env": [{"name": "MONGO_INITDB_ROOT_PASSWORD", "value": "not-so-common"}]}, False),
    ],
)
def test_a_servers_password(server, is_weak):
    found = verified({"all.yaml": deployment("db", replicas=1, **server)})
    assert ("server-password-weak" in found.warnings) == is_weak


@pytest.mark.parametrize(
    ("settings", "said"),
    [
        ('journeys = [{name = "a", write = {url = "http://web.shop/{id}"}}]', ""),
        ('journeys = [{name = "a", write = {url = "http://web.shpo/{id}"}}]', "did you mean web.shop?"),
        ('supply.env_file = "absent.env"', "no such file"),
        ('supply.values.nobody = {a = "b"}', "supply.values.nobody is not used"),
    ],
)
def test_step_1_checks_the_settings(settings, said, monkeypatch):
    monkeypatch.delenv("SIM_PROJECT", raising=False)
    warnings = verified(_WEB | {"sim.toml": settings}).of("FAIL", "warning")
    assert [said in each["message"] for each in warnings if each["rule"] == "setting-unusable"] == [True] * bool(said)


@pytest.mark.parametrize(("folder", "exit_code"), [("k8s/stats", 0), ("k8s", 1)])
def test_a_service_in_a_folder_of_its_own_may_be_for_another_repository(folder, exit_code):
    assert verified(_WEB | {f"{folder}/service.yaml": service("stats", "shop")}).exit_code == exit_code


@pytest.mark.parametrize(("folder", "exit_code"), [("_template", 0), ("orders", 1)])
def test_a_pattern_to_copy(folder, exit_code):
    assert verified(_WEB | {f"{folder}/all.yaml": app("SERVICE_NAME")}).exit_code == exit_code


@pytest.mark.parametrize(
    "installer",
    [
        {"play/all.yaml": "- helm:\n    name: web\n    chart_ref: ../chart\n    values_files:\n      - ../live.yaml\n"},
        {"main.tf": 'resource "helm_release" "a" {\n  chart = "./chart"\n  values = [file("live.yaml")]\n}'},
    ],
)
def test_other_installers_name_values_too(installer):
    files = chart("chart", app("web") + "# {{ .Values.a.b }}\n") | {"live.yaml": "a: {b: 1}"}
    assert verified(files | installer).units == {"chart:live": 1}


@pytest.mark.parametrize(("names", "exit_code"), [(["lb"], 3), ([], 1)])
def test_a_template_that_a_missing_dependency_may_define(names, exit_code):
    dependencies = [{"name": name, "version": "1.0.0", "repository": "https://charts.example.org"} for name in names]
    files = chart("chart", app("api") + '# {{ template "lb.name" . }}\n', dependencies=dependencies)
    assert verified(files, "chart").exit_code == exit_code


@pytest.mark.parametrize(("version", "exit_code"), [("", 0), ("1.x.3", 1)])
def test_a_chart_that_gets_its_version_when_it_is_packed(version, exit_code):
    assert verified(chart("chart", app("web"), version=version)).exit_code == exit_code


@pytest.mark.parametrize(("namespace", "exit_code"), [("<YOUR NAMESPACE>", 3), ("Your Namespace", 1)])
def test_a_placeholder_of_several_words(namespace, exit_code):
    assert verified({"all.yaml": app("web", namespace)}).exit_code == exit_code


def test_a_required_value_whose_section_is_absent():
    assert verified(chart("chart", app("web") + '# {{ required "a" .Values.tls.key }}\n')).units == {"chart": 1}
