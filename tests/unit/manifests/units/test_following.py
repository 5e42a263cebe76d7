"""Argo CD's and Flux's objects are followed into the repository, with the values and variables that they give."""

from __future__ import annotations

import pytest

from tests.unit.samples.repositories import (
    IN_GIT,
    app,
    application,
    chart,
    flux,
    kustomization,
    made,
    service,
    verified,
)

_BOTH = pytest.mark.parametrize("target", ["http", "absent"])


def _wrong_port(file, target):
    return [("service-port-unknown", file)] * (target != "http")


@_BOTH
def test_an_application_is_followed_also_through_another(target):
    files = {"argocd/root.yaml": application("root", "all"), "all/web.yaml": application("web", "apps/web")}
    found = verified(IN_GIT | files | {"apps/web/web.yaml": app("web", target=target)}, "argocd")
    assert (found.report["workloads"], found.errors) == (1, _wrong_port("apps/web/web.yaml", target))


@pytest.mark.parametrize("is_ours", [True, False])
def test_only_an_application_that_was_not_read_may_supply_a_services_pods(is_ours):
    others = "" if is_ours else application("maps", "deploy", url="https://git.example.com/team/maps.git")
    files = {"argocd/web.yaml": application("web", "web") + others, "web/web.yaml": app("web") + service("maps")}
    found = verified(IN_GIT | files)
    assert found.errors == [("service-without-pods", "web/web.yaml")] * is_ours
    assert ("Application maps points to another repository" in found.not_read) is not is_ours


@_BOTH
@pytest.mark.parametrize("how", ["valueFiles", "valuesObject", "parameters"])
def test_an_applications_helm_values_are_used(how, target):
    helm = {
        "valueFiles": ["live.yaml"],
        "valuesObject": {"target": target},
        "parameters": [{"name": "target", "value": target}],
    }
    files = chart("web", app("web", target="TARGET"), "target: other") | {"web/live.yaml": f"target: {target}"}
    found = verified(IN_GIT | files | {"argocd/web.yaml": application("web", "web", helm={how: helm[how]})})
    assert (len(found.units), found.errors) == (1, _wrong_port("web/templates/all.yaml", target))


@pytest.mark.parametrize(
    ("path", "words"), [("apps/wbe", "is not a folder of this"), ("../other", "leaves the repository")]
)
def test_a_path_that_this_repository_lacks_is_an_error(path, words):
    (error,) = verified(IN_GIT | {"argocd/web.yaml": application("web", path)}).of("FAIL", "error")
    assert words in error["message"]


def test_a_circle_of_applications_is_followed_once():
    files = {"one/two.yaml": application("two", "two") + app("web"), "two/one.yaml": application("one", "one")}
    found = verified(IN_GIT | files)
    assert "a cycle of Applications" in str(found.report["notes"])
    assert found.errors == []


@pytest.mark.parametrize("second", ["shop", "other"])
def test_two_applications_that_deploy_one_object_overlap(second):
    both = application("one", "web") + application("two", "web", second)
    found = verified(IN_GIT | {"argocd/both.yaml": both, "web/web.yaml": app("web")})
    assert (found.errors, "applications-overlap" in found.warnings) == ([], second == "shop")


@pytest.mark.parametrize("namespace", ["shop", "other"])
def test_a_destination_that_no_workload_goes_to_is_a_contradiction(namespace):
    found = verified(IN_GIT | {"argocd/web.yaml": application("web", "web"), "web/web.yaml": app("web", namespace)})
    assert ("gitops-contradiction" in found.warnings) is (namespace != "shop")


def test_an_application_set_is_not_checked_and_a_broken_one_is_no_helm_template():
    valid = made("argoproj.io/v1alpha1", "ApplicationSet", "all", spec={"generators": []})
    assert "generates Applications" in verified({"set.yaml": valid, "web.yaml": app("web")}).not_read
    broken = {"set.yaml": valid + "  syncPolicy:\n    {{ if .heal }}\n    automated: {}\n    {{ end }}\n"}
    assert verified(broken).errors == [("manifest-refused", "set.yaml")]


@_BOTH
def test_each_flux_cluster_is_a_unit_with_its_own_variables(target):
    def cluster(port):
        after = {"substituteFrom": [{"kind": "ConfigMap", "name": "settings"}]}
        settings = made("v1", "ConfigMap", "settings", "flux-system", data={"PORT": port})
        return flux("web", "./apps", targetNamespace="shop", postBuild=after) + settings

    files = {"clusters/production/apps.yaml": cluster(target), "clusters/staging/apps.yaml": cluster("http")}
    files |= {
        "apps/web/kustomization.yaml": kustomization("web.yaml"),
        "apps/web/web.yaml": app("web", target="${PORT}"),
    }
    found = verified(IN_GIT | files)
    assert found.units == {"clusters/production": 1, "clusters/staging": 1}
    assert (found.errors, found.not_read) == (_wrong_port("apps/web/web.yaml", target), "")


@_BOTH
def test_a_helm_release_is_paired_with_the_chart_that_the_team_publishes(target):
    source = {"spec": {"chart": "web", "sourceRef": {"kind": "HelmRepository", "name": "own"}}}
    spec = {"chart": source, "valuesFrom": [{"kind": "ConfigMap", "name": "site"}]}
    release = made("helm.toolkit.fluxcd.io/v2", "HelmRelease", "web", "shop", spec=spec)
    release += made("v1", "ConfigMap", "site", "shop", data={"values.yaml": f"target: {target}"})
    found = verified(chart("charts/web", app("web", target="TARGET")) | {"cluster/web.yaml": release})
    assert (found.units, found.errors) == ({"cluster": 1}, _wrong_port("charts/web/templates/all.yaml", target))
