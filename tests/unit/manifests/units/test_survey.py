"""A search lists what it has found and guessed, and ends in a draft. No guess gives a verdict."""

from __future__ import annotations

import tomllib
from pathlib import Path

import pytest
import yaml

from sim.verify.saved.folder import judge_folder
from tests.unit.samples.repositories import (
    IN_GIT,
    app,
    application,
    chart,
    deployment,
    flux,
    kustomization,
    made,
    service,
    verified,
    write,
)

_LATEST = Path("reports/verify/latest")
_BROKEN = chart("charts/web", app("web", target="htp"))
_HEALTHY = chart("charts/web", app("web"))


def _draft():
    return (_LATEST / "deployments.toml").read_text()


@pytest.mark.parametrize(
    ("arguments", "exit_code"),
    [
        ((".",), 3),
        ((".", "--set", "a=b", "-n", "shop"), 3),
        ((".", "--set", "a=b", "-n", "shop", "--release", "web"), 1),
        (("charts", "other.yaml"), 3),
        (("charts/web", "other.yaml"), 1),
        (("charts/web",), 1),
    ],
)
def test_an_error_counts_only_if_nothing_was_guessed(arguments, exit_code):
    found = verified(_BROKEN | {"other.yaml": app("other")}, *arguments)
    assert (found.exit_code, "service-port-unknown" in found.undecided) == (exit_code, exit_code == 3)
    assert judge_folder(_LATEST).status == found.report["verdict"]


@pytest.mark.parametrize(
    ("installer", "exit_code"),
    [
        ({}, 0),
        ({"ship.sh": "helm upgrade -i web charts/web -n shop"}, 0),
        ({"README.md": "helm install web charts/web --set replicas=2"}, 0),
        ({"ship.sh": "helm upgrade -i web charts/web --set replicas=2"}, 3),
        ({"ship.sh": 'helm upgrade -i web charts/web -f "$ENVIRONMENT.yaml"'}, 3),
        ({"helmfile.yaml": "releases:\n  - name: web\n    chart: ./charts/web\n"}, 3),
        ({"main.tf": 'resource "helm_release" "a" {\n  chart = "./charts/web"\n  set {\n  }\n}'}, 3),
    ],
)
def test_no_pass_for_a_chart_whose_values_sim_knows_it_lacks(installer, exit_code):
    found = verified(_HEALTHY | installer)
    assert (found.exit_code, found.undecided) == (exit_code, {"values-unknown"} if exit_code else set())


@pytest.mark.parametrize(("template", "exit_code"), [("{{ if }", 1), ("{{ .Values.no.such }}", 3)])
def test_a_template_that_no_values_can_render_is_an_error(template, exit_code):
    assert verified(chart("charts/web", app("web") + template)).exit_code == exit_code


@pytest.mark.parametrize(("selected", "exit_code"), [("apy", 1), ("shop-web", 3), ("api", 0)])
def test_an_error_beside_a_guessed_chart_counts_unless_the_chart_may_settle_it(selected, exit_code):
    files = chart("charts/web", app("{{ .Release.Name }}-web")) | {"k8s/api.yaml": app("api", selects=selected)}
    assert verified(files).exit_code == exit_code


def test_an_accepted_error_stays_accepted():
    accepted = yaml.safe_dump([{"rule": "service-port-unknown", "reason": "known"}])
    assert verified(_BROKEN | {"sim-accepted.yaml": accepted}).exit_code == 0


@pytest.mark.parametrize(("old", "exit_code"), [(_HEALTHY, 3), (_BROKEN, 0)])
def test_a_new_error_that_rests_on_a_guess_is_not_worse(old, exit_code):
    files = {f"old/{name}": text for name, text in old.items()} | _BROKEN
    assert verified(files, "charts", "--against", "old").exit_code == exit_code


def test_the_screen_says_which_unit_failed_and_how_the_others_fared(sim):
    write({f"k8s/{name}/all.yaml": app("web", target=port) for name, port in (("qa", "htp"), ("prod", "http"))})
    done = sim("verify", ".", "--only", "1", "--no-server")
    screen = " ".join(done.stdout.split())
    assert done.returncode == 1
    assert (
        "cannot know which of the 2 units that it found are deployed: errors in k8s/qa; no error in k8s/prod" in screen
    )
    assert "deployments.toml" in screen
    assert "cannot know" not in sim("verify", "k8s/qa", "--only", "1", "--no-server").stdout
    assert not (_LATEST / "deployments.toml").exists()


@pytest.mark.parametrize(("path", "exit_code"), [(".", 3), ("charts/web", 1)])
def test_an_audit_judges_alike(sim, path, exit_code):
    write(_BROKEN)
    done = sim("audit", path, "--no-server")
    assert (done.returncode, "port" in done.stdout) == (exit_code, True)


def test_the_draft_marks_each_guess_and_has_no_value_of_a_script():
    script = "helm upgrade -i shop charts/web -n live -f charts/web/values-prod.yaml --set db.password=Zq81-secret"
    found = verified(_HEALTHY | {"charts/web/values-prod.yaml": "a: b", "ship.sh": script})
    assert "Guessed for web: its default values, release release-name, namespace default" in " ".join(
        found.said.split()
    )
    (release,) = next(iter(tomllib.loads(_draft())["deployments"].values()))["releases"]
    assert release == {
        "chart": "charts/web",
        "name": "shop",
        "namespace": "live",
        "values": ["charts/web/values-prod.yaml"],
    }
    assert all(
        "# guess" in line for line in _draft().splitlines() if line.startswith(("name", "values", "[d", "# set"))
    )
    assert ("db.password" in _draft(), "Zq81" in _draft()) == (True, False)


_OVERLAYS = {"base/all.yaml": app("web"), "base/kustomization.yaml": kustomization("all.yaml")} | {
    f"overlays/{name}/kustomization.yaml": kustomization("../../base", namespace=name) for name in ("prod", "dev")
}
_ARGO = {
    "root.yaml": application("root", "apps", "argocd"),
    "apps/all.yaml": application("web", "web") + application("api", "api"),
    "web/all.yaml": app("web"),
    **chart("api", app("api")),
}
_FOLDERS = {"k8s/web.yaml": app("web"), "k8s/db/all.yaml": app("db"), "k8s/examples/web.yaml": service("sample")}
_FLUX = {"clusters/prod/apps.yaml": flux("apps", "./apps"), "apps/all.yaml": app("web", "shop")}


@pytest.mark.parametrize(
    "files",
    [_OVERLAYS, _ARGO | {"old/all.yaml": deployment("web", "shop", replicas=1)}, _FOLDERS, _FLUX | _HEALTHY],
    ids=["overlays", "Argo CD", "folders", "Flux and a chart"],
)
def test_the_draft_names_what_the_search_has_verified(files):
    searched = verified(IN_GIT | files | {'odd "name"/a.yaml': made("v1", "ConfigMap", "a")})
    named = verified({"sim.toml": _draft()}, next(iter(tomllib.loads(_draft())["deployments"])))
    assert (named.exit_code, named.report["workloads"]) == (0, searched.report["workloads"])
    assert named.report["objects"] == searched.report["objects"]
