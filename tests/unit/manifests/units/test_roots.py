"""Units are what Argo CD sends to a cluster, and what it leaves out weighs less."""

from __future__ import annotations

import pytest

from tests.unit.samples.repositories import IN_GIT, URL, app, application, chart, deployment, made, verified

_CHART = chart("charts/service", app("NAME", target="TARGET").replace("NAME", "{{ .Release.Name }}"), "target: http")


def _cluster(name):
    children = (
        application("web", "charts/service") + application("api", "charts/service") + application("db", f"db/{name}")
    )
    return {
        f"roots/{name}.yaml": application(name, f"apps/{name}", "argocd"),
        f"apps/{name}/all.yaml": children,
        f"db/{name}/all.yaml": app("db"),
    }


_TWO_CLUSTERS = IN_GIT | _CHART | _cluster("north") | _cluster("south")


def test_each_root_is_one_unit_although_their_applications_have_the_same_names():
    found = verified(_TWO_CLUSTERS)
    assert (found.units, found.errors, found.warnings & {"gitops-overlap"}) == (
        {"apps/north": 3, "apps/south": 3},
        [],
        set(),
    )


@pytest.mark.parametrize(("host", "workloads"), [("db", 2), ("other.example.org", 1)])
def test_a_root_gets_the_server_that_it_names(host, workloads):
    files = {
        "root.yaml": application("root", "apps", "argocd"),
        "apps/web.yaml": application("web", "web"),
        "web/all.yaml": deployment("web", env=[{"name": "DB_HOST", "value": host}]),
        "by-hand/db.yaml": app("db", "shop"),
    }
    assert verified(IN_GIT | files).units["apps"] == workloads


def _application_set(generator, name, *, is_go):
    source = {"repoURL": URL, "path": "charts/service", "helm": {"valueFiles": [f"/settings/{name}/values.yaml"]}}
    spec = {"project": "default", "source": source, "destination": {"name": "in-cluster", "namespace": "shop"}}
    spec = {"goTemplate": is_go, "generators": [generator], "template": {"metadata": {"name": name}, "spec": spec}}
    return {"argo/set.yaml": made("argoproj.io/v1alpha1", "ApplicationSet", "all", "argocd", spec=spec)}


_LIST = {"list": {"elements": [{"app": "web"}, {"app": "api"}]}}
_FOLDERS = {"git": {"repoURL": URL, "directories": [{"path": "settings/*"}, {"path": "settings/off", "exclude": True}]}}


@pytest.mark.parametrize(("target", "exit_code"), [("http", 0), ("htp", 1)])
@pytest.mark.parametrize(
    ("generator", "name", "is_go"),
    [
        (_LIST, "{{app}}", False),
        (_LIST, "{{ .app }}", True),
        (_FOLDERS, "{{path[1]}}", False),
        (_FOLDERS, "{{ index .path.segments 1 | lower }}", True),
        ({"matrix": {"generators": [{"clusters": {}}, _LIST]}}, "{{app}}", False),
    ],
)
def test_an_application_set_is_followed(generator, name, is_go, target, exit_code):
    targets = {"web": "http", "api": target, "off": "none"}
    files = {f"settings/{folder}/values.yaml": f"target: {text}" for folder, text in targets.items()}
    found = verified(IN_GIT | _CHART | files | _application_set(generator, name, is_go=is_go))
    assert (found.exit_code, found.units) == (exit_code, {"argo": 2})


@pytest.mark.parametrize(
    ("generator", "name", "is_go"),
    [({"pullRequest": {}}, "{{branch}}", False), (_LIST, "{{ap}}", False), (_LIST, "{{ slugify .app }}", True)],
)
def test_one_that_sim_cannot_evaluate_is_unknown(generator, name, is_go):
    found = verified(IN_GIT | _CHART | _application_set(generator, name, is_go=is_go))
    assert (found.exit_code, "is not followed" in found.not_read) == (3, True)


@pytest.mark.parametrize(("target", "exit_code"), [("http", 0), ("htp", 3)])
def test_a_chart_of_applications_is_a_root(target, exit_code):
    children = application("web", "charts/service") + application(
        "api", "charts/service", helm={"values": f"target: {target}"}
    )
    found = verified(IN_GIT | _CHART | chart("apps", children))
    assert (found.exit_code, found.units) == (exit_code, {"apps": 2})


def test_a_root_that_deploys_its_own_folder_is_one_unit():
    files = _application_set(_LIST, "{{app}}", is_go=False) | {"argo/root.yaml": application("root", "argo", "cd")}
    files = {name: text.replace("  namespace: argocd\n", "") for name, text in files.items()}
    settings = {f"settings/{name}/values.yaml": "{}" for name in ("web", "api")}
    assert verified(IN_GIT | _CHART | files | settings).units == {"argo": 2}
