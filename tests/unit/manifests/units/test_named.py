"""The deployments of ``sim.toml``, as each command takes them."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

import pytest

from sim.errors import BadInput
from sim.support.settings.project import find_project
from sim.testing.manifests import _sources_of
from sim.verify.sources import Sources
from tests.unit.samples.repositories import IN_GIT, app, application, chart, deployment, made, verified, write

_STATIC = ("--only", "1", "--no-server")
_SETTINGS = """
[deployments.staging]
paths = ["k8s"]
set = {PORT = "htp"}

[deployments.production]
default = true
paths = ["k8s"]
namespace = "shop"
set = {PORT = "http"}

[[deployments.production.releases]]
chart = "charts/web"
name = "front"
values = ["live.yaml"]

[[deployments.production.releases]]
chart = "charts/web"
name = "back"
namespace = "office"
set = {target = "http"}
"""
_FILES = chart("charts/web", app("{{ .Release.Name }}", target="TARGET"), "target: htp") | {
    "k8s/api.yaml": app("api", target="${PORT}"),
    "live.yaml": "target: http\n",
    "sim.toml": _SETTINGS,
}


@pytest.fixture(autouse=True)
def _with_settings(monkeypatch):
    monkeypatch.delenv("SIM_PROJECT", raising=False)


def _read(*arguments):
    return Sources().with_arguments(arguments, find_project()).read()


def test_each_release_has_its_own_name_namespace_and_values():
    write(_FILES)
    (unit,) = _read()
    workloads = {(workload.namespace, workload.name) for workload in unit.inventory.workloads}
    assert (unit.name, workloads) == ("production", {("shop", "api"), ("shop", "front"), ("office", "back")})


@pytest.mark.parametrize("command", [("verify", *_STATIC), ("audit", "--no-server")])
def test_commands_take_the_default_or_a_name_also_in_a_folder_below(sim, command, monkeypatch):
    write(_FILES)
    monkeypatch.chdir("charts")
    assert [sim(*command, *name).returncode for name in ((), ("production",), ("staging",))] == [0, 0, 1]
    assert sim(*command, "--set", "target=htp").returncode == 1


def test_a_name_wins_over_a_folder_unless_that_is_written_as_a_path():
    write(_FILES | {"staging/all.yaml": app("other")})
    assert [_read(argument)[0].inventory.workloads[0].name for argument in ("staging", "./staging")] == ["api", "other"]


def test_set_keeps_the_types_and_characters_of_toml():
    template = made("v1", "ConfigMap", "values", data={"all": "ALL"}).replace("ALL", "{{ toJson .Values | quote }}")
    settings = (
        r'{image.tag = "1.10", "a.b" = "x,y\\z={1}", big = 10000000, on = true, hosts = ["a"], notes = {"a.b/c" = "d"}}'
    )
    template += made("v1", "ConfigMap", "big", data={"big": "{{ .Values.big }}"})
    write(chart("web", template))
    write({"sim.toml": f'[[deployments.one.releases]]\nchart = "web"\nname = "web"\nset = {settings}'})
    values, big = (data["data"] for data in _read()[0].manifests.objects.values())
    assert values["all"] == (
        r'{"a":{"b":"x,y\\z={1}"},"big":10000000,"hosts":["a"],"image":{"tag":"1.10"},"notes":{"a.b/c":"d"},"on":true}'
    )
    assert big == {"big": "10000000"}


def test_a_password_of_set_is_in_no_report():
    files = chart("web", "{{ fail .Values.password }}")
    files["sim.toml"] = '[[deployments.one.releases]]\nchart = "web"\nname = "web"\nset = {password = "Zq81-private"}'
    assert "[redacted]" in str(verified(files, "one").report)
    assert not any(b"Zq81" in file.read_bytes() for file in Path("reports").rglob("*") if file.is_file())


@pytest.mark.parametrize(
    ("written", "mistake", "line", "nearest"),
    [
        ('namespace = "office"', 'namespce = "office"', 20, "namespace"),
        ('["live.yaml"]', '["life.yaml"]', 15, "live.yaml"),
        ('"charts/web"\nname = "back"', '"chart/web"\nname = "back"', 18, "charts/web"),
        ('"charts/web"\nname = "back"', '"k8s"\nname = "back"', 18, "Chart.yaml"),
        ('name = "back"\nnamespace = "office"', 'name = "front"', 19, "a name of its own"),
        ('name = "back"\n', "", 17, 'name = "web"'),
        ('name = "back"', 'name = "Back"', 19, 'name = "web"'),
        ('["live.yaml"]', '"live.yaml"', 15, "values = ["),
        ('{target = "http"}', '["password=Zq81"]', 21, "set = {"),
        ('set = {PORT = "htp"}', "default = true", 7, "staging"),
        ('paths = ["k8s"]\n', "", 2, "neither paths nor releases"),
    ],
)
def test_a_mistake_is_refused_with_its_line_and_what_is_meant(written, mistake, line, nearest):
    write(_FILES | {"sim.toml": _SETTINGS.replace(written, mistake, 1)})
    with pytest.raises(BadInput) as refusal:
        _read()
    message = str(refusal.value)
    assert (f"sim.toml:{line}: " in message, nearest in message, "Zq81" in message) == (True, True, False), message


@pytest.mark.parametrize("command", [("verify",), ("up",), ("audit",), ("diff", "staging")])
def test_an_unknown_name_is_bad_input_with_the_nearest(sim, command):
    write(_FILES)
    done = sim(*command, "prodution")
    assert (done.returncode, "did you mean 'production'" in " ".join(done.stderr.split())) == (2, True)


def test_a_file_that_only_another_deployment_lacks_does_no_harm():
    assert (
        verified(_FILES | {"sim.toml": _SETTINGS + '[deployments.old]\npaths = ["gone"]'}, "production").exit_code == 0
    )


def test_diff_and_against_compare_two_deployments(sim):
    write(_FILES)
    assert "office/back" in sim("diff", "staging", "production", "--no-server").stdout
    assert sim("verify", "staging", "--against", "production", *_STATIC).returncode == 1
    back = sim("verify", "production", "--against", "staging", *_STATIC, "--json")
    assert {each["rule"] for each in json.loads(back.stdout)["against"]["worse"]} == {"upgrade-removes-what-served"}


@pytest.mark.parametrize(
    ("committed", "exit_code"), [(_SETTINGS, 1), (_SETTINGS.replace('{target = "http"}', "{}"), 0), ("", 0)]
)
def test_a_revision_has_the_deployment_as_it_was_then(sim, committed, exit_code):
    write(_FILES | {"sim.toml": committed})
    for command in ("init -q -b production", "add -A", "-c user.name=a -c user.email=a@example.org commit -qm a"):
        subprocess.run(["git", *command.split()], check=True)
    write({"sim.toml": _SETTINGS.replace('{target = "http"}', "{}")})
    assert sim("verify", "--against", "production", *_STATIC).returncode == exit_code


def test_a_fix_goes_into_the_values_of_the_release():
    template = deployment("web", replicas="COUNT").replace("COUNT", "{{ .Values.replicas }}")
    template += made(
        "policy/v1",
        "PodDisruptionBudget",
        "web",
        spec={"minAvailable": "MIN", "selector": {"matchLabels": {"app": "web"}}},
    )
    files = chart("web", template.replace("MIN", "1"), "replicas: 3\n") | {"live.yaml": "replicas: 1\n"}
    files["sim.toml"] = '[[deployments.one.releases]]\nchart = "web"\nname = "shop"\nvalues = ["live.yaml"]'
    found = verified(files, "one", "--fix")
    assert ([rule for rule, _ in found.errors], len(found.report["fixes"])) == (["drain-blocked"], 1)
    assert found.report["fixes"][0]["state"] != "withdrawn"


def test_applications_for_several_clusters_are_a_unit_each():
    applications = application("here", "web") + application("there", "web").replace("in-cluster", "far")
    files = {"argo/all.yaml": applications, "web/all.yaml": app("web"), "sim.toml": 'deployments.all.paths = ["argo"]'}
    found = verified(IN_GIT | files, "all")
    assert (found.exit_code, found.units) == (0, {"all:in-cluster": 1, "all:far": 1})


@pytest.mark.parametrize(
    ("name", "options", "errors"),
    [
        ("{{ .Release.Name }}", (), []),
        ("same", (), ["object-duplicated"]),
        ("{{ .Release.Name }}", ("--release", "one"), ["object-duplicated"]),
    ],
)
def test_two_charts_do_not_collide_because_of_sims_release_name(name, options, errors):
    files = chart("web", deployment(name, image="web:1")) | chart("api", deployment(name, image="api:1"))
    assert [rule for rule, _ in verified(files, "web", "api", *options).errors] == errors


@pytest.mark.parametrize("paths", [("web", "api"), (".",)])
@pytest.mark.parametrize(("label", "is_shared"), [("'{{ .Release.Name }}'", False), ("same", True)])
def test_two_charts_do_not_share_pods_because_of_it(paths, label, is_shared):
    files = {}
    for name in ("web", "api"):
        files |= chart(name, app(name).replace(f"app: {name}", f"app: {label}"))
    assert ("shared-pods" in verified(files, *paths).warnings) == is_shared


def test_charts_that_do_not_collide_keep_the_names_that_reports_have():
    write(chart("web", app("{{ .Release.Name }}-web")) | chart("api", app("{{ .Release.Name }}-api")))
    assert {each.name for each in _read("web", "api")[0].inventory.workloads} == {
        "release-name-web",
        "release-name-api",
    }


@pytest.mark.parametrize(("values", "ignored"), [("{web: 1, api: 1}", 0), ("{web: 1, apy: 1}", 1)])
def test_one_values_file_may_serve_several_charts(values, ignored):
    files = {"live.yaml": values, "sim.toml": ""}
    for name in ("web", "api"):
        files |= chart(name, app(name) + f"# {{{{ .Values.{name} }}}}\n")
        files["sim.toml"] += (
            f'[[deployments.one.releases]]\nchart = "{name}"\nname = "{name}"\nvalues = ["live.yaml"]\n'
        )
    assert [each["rule"] for each in verified(files, "one").of("FAIL", "warning")].count("value-ignored") == ignored


def test_pytest_takes_a_name_or_the_options_of_sim_up():
    write(_FILES)
    assert _sources_of(["staging"], find_project()).read()[0].name == "staging"
    (unit,) = _sources_of(["charts/web", "-f", "live.yaml", "--release=shop", "-n", "live"], find_project()).read()
    assert [str(workload.id) for workload in unit.inventory.workloads] == ["Deployment live/shop"]
    with pytest.raises(BadInput, match="expected one argument"):
        _sources_of(["charts/web", "--values"], find_project())
