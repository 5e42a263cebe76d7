"""Which unit the live steps take, and that nothing is left out without a word."""

from __future__ import annotations

import pytest

from tests.unit.samples.repositories import IN_GIT, app, application, chart, deployment, kustomization, verified


def _notes(found):
    return " | ".join(found.report["notes"])


@pytest.mark.parametrize(
    ("deployed", "first"), [(["harbour"], "harbour"), (["harbour", "production"], "production"), ([], "production")]
)
def test_what_gitops_deploys_comes_first_and_then_production(deployed, first):
    files = {"base/kustomization.yaml": kustomization("web.yaml"), "base/web.yaml": app("web")}
    for name in ("harbour", "production"):
        files[f"overlays/{name}/kustomization.yaml"] = kustomization("../../base", namespace=name)
    files |= {f"argocd/{name}.yaml": application(name, f"overlays/{name}", name) for name in deployed}
    assert next(iter(verified(IN_GIT | files).units)) == f"overlays/{first}"


@pytest.mark.parametrize(("image", "first"), [("example.org/exporter:1", "web"), ("redis:7", "web:more")])
def test_a_charts_defaults_come_before_an_example_unless_that_has_more_servers(image, first):
    optional = "{{ if .Values.more }}\n" + deployment("more", image=image, replicas=1) + "{{ end }}\n"
    files = chart("web", app("web") + optional) | {"web/values-more.yaml": "more: true"}
    assert next(iter(verified(files).units)) == first


def test_values_without_a_unit_and_defaults_that_fail_are_named():
    template = app("web") + "# {{ .Values.site.domain }}\n"
    found = verified(chart("web", template) | {"web/values-a.yaml": "site: {}", "web/values-b.yaml": "other: 1"})
    assert found.units == {"web:a": 1}
    assert "fails in the same way with them as with its defaults: values-b.yaml" in _notes(found)
    assert "default values alone, which fail at templates/all.yaml:" in _notes(found)


@pytest.mark.parametrize("target", ["http", "web"])
def test_templates_are_read_where_nothing_else_has_a_workload(target):
    found = verified({"k8s/web.tmpl": app("web", target=target), "k8s/mail.tmpl": "Dear {{ .Name }}"})
    assert found.errors == [("service-port-unknown", "k8s/web.tmpl")] * (target != "http")
    assert found.report["workloads"] == 1


def test_templates_beside_manifests_are_only_named():
    found = verified({"k8s/web.yaml": app("web"), "k8s/web.yaml.tmpl": app("web", target="web")})
    assert (found.errors, "unless you name them: k8s/web.yaml.tmpl" in _notes(found)) == ([], True)
