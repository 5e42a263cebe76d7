"""Argo CD's and Flux's objects are followed into the repository, with the values and variables that they give."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.unit.samples.repositories import (
    IN_GIT,
    URL,
    app,
    application,
    chart,
    deployment,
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


def test_another_generator_is_not_checked_and_a_broken_one_is_no_helm_template():
    valid = made("argoproj.io/v1alpha1", "ApplicationSet", "all", spec={"generators": [{"scmProvider": {}}]})
    assert "its scmProvider generator" in verified({"set.yaml": valid, "web.yaml": app("web")}).not_read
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


def _release(**chart_spec):
    source = {"chart": "web", "sourceRef": {"kind": "HelmRepository", "name": "own"}} | chart_spec
    spec = {"chart": {"spec": source}, "values": {"site": {"target": "http"}}}
    return {"cluster/web.yaml": made("helm.toolkit.fluxcd.io/v2", "HelmRelease", "web", "shop", spec=spec)}


@pytest.mark.parametrize(
    ("version", "is_paired", "is_noted"), [("0.x", True, False), ("0.0.9", True, True), ("20.x", False, False)]
)
def test_a_release_gets_the_local_chart_only_in_its_version_or_the_next(version, is_paired, is_noted):
    found = verified(chart("charts/web", app("web")) | _release(version=version))
    assert ("from a chart repository" not in found.not_read) is is_paired
    assert any("this repository's 0.1.0 was verified" in note for note in found.report["notes"]) is is_noted


@pytest.mark.parametrize(("listed", "errors"), [(["values.yaml", "prod.yaml"], []), (["prod.yaml"], ["build-failed"])])
def test_fluxs_values_files_replace_the_charts_own(listed, errors):
    files = chart("charts/web", app("web") + "# {{ .Values.image.tag }}\n", "image: {tag: a}")
    files |= {"charts/web/prod.yaml": "other: 1"} | _release(valuesFiles=[f"charts/web/{name}" for name in listed])
    assert [rule for rule, _ in verified(files).errors] == errors
    assert Path("charts/web/values.yaml").exists()


@pytest.mark.parametrize(
    ("spec", "errors"), [({"targetNamespace": "shop"}, []), ({}, [("build-failed", "apps/web.yaml")])]
)
def test_flux_has_no_default_namespace(spec, errors):
    files = {"clusters/main/apps.yaml": flux("web", "./apps", **spec), "apps/web.yaml": app("web")}
    assert verified(IN_GIT | files).errors == errors


@pytest.mark.parametrize(
    ("word", "sources", "is_reported"),
    [
        ("${PASSWORD}", [], True),
        ("$${PASSWORD}", [], False),
        ("${PASSWORD:=none}", [], False),
        ("${PASSWORD}", [{"kind": "Secret", "name": "elsewhere"}], False),
    ],
)
def test_flux_empties_a_shells_variable(word, sources, is_reported):
    after = {"substitute": {"tag": "3"}, "substituteFrom": sources}
    files = {"clusters/main/apps.yaml": flux("web", "./apps", targetNamespace="shop", postBuild=after)}
    found = verified(IN_GIT | files | {"apps/web.yaml": deployment("web", command=["sh", "-c", f"exec web {word}"])})
    assert ("build-failed" in found.warnings, found.errors) == (is_reported, [])


@_BOTH
@pytest.mark.parametrize("written", ["envs/*.yaml", "envs/$ARGOCD_APP_NAME.yaml", "envs/${ARGOCD_APP_NAME}.yaml"])
def test_an_applications_value_files_may_be_patterns(written, target):
    files = chart("web", app("web", target="TARGET")) | {"web/envs/site.yaml": f"target: {target}"}
    found = verified(IN_GIT | files | {"argo/site.yaml": application("site", "web", helm={"valueFiles": [written]})})
    assert found.errors == _wrong_port("web/templates/all.yaml", target)


@_BOTH
def test_a_file_in_its_folder_overrides_an_applications_parameters(target):
    files = chart("web", app("web", target="TARGET"), "target: other") | {"argo/site.yaml": application("site", "web")}
    files["web/.argocd-source-site.yaml"] = f"helm: {{parameters: [{{name: target, value: {target}}}]}}"
    assert verified(IN_GIT | files).errors == _wrong_port("web/templates/all.yaml", target)


@_BOTH
def test_the_last_of_an_applications_sources_overrides_an_object(target):
    sources = [{"repoURL": URL, "path": path} for path in ("web", "changed")]
    spec = {"sources": sources, "destination": {"name": "in-cluster", "namespace": "shop"}}
    files = {"web/all.yaml": app("web", target="other"), "changed/all.yaml": service("web", target=target)}
    found = verified(
        IN_GIT | files | {"argo/site.yaml": made("argoproj.io/v1alpha1", "Application", "site", "argocd", spec=spec)}
    )
    assert (found.errors, "object-duplicated" in found.warnings) == (_wrong_port("changed/all.yaml", target), False)
