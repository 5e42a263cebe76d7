"""What is deployed is read, or reported as not read. What is not deployed is not reported."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.manifests.read.chart_options import ChartOptions
from sim.manifests.units import following
from sim.manifests.units.finding import find_units
from sim.manifests.units.named import Named
from sim.support.settings.deployments import HelmRelease
from tests.unit.samples.repositories import (
    IN_GIT,
    app,
    application,
    chart,
    deployment,
    flux,
    kustomization,
    made,
    write,
)

_DELETION = "$patch: delete\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: banner, namespace: shop}\n"
_BANNER = made("v1", "ConfigMap", "banner", "shop", data={"text": "demo"})
_REMOTE = application("cache", "", url="https://charts.example.org", chart="redis")
_GIT_CRYPT = "\0GITCRYPT\0" + "\x81\x00" * 9


def _read(files, *paths, named=None):
    """The names of the Deployments, the messages about what was not read, and all that was."""
    write(IN_GIT | files)
    (unit,) = find_units([*map(Path, paths)], ChartOptions(), "", Path(), named=named or Named(name="production"))
    found = unit.manifests
    names = sorted(known.name for known in found.objects if known.kind == "Deployment")
    return names, " | ".join(unread.message for unread in found.unread), found


def test_a_patch_inside_an_object_does_not_make_its_file_a_patch():
    files = {
        "cluster/shop.yaml": flux("shop", "apps", patches=[{"patch": _DELETION}]),
        "apps/all.yaml": app("web", "shop") + _BANNER,
    }
    names, unread, found = _read(files, "cluster")
    assert (names, unread) == (["web"], "")
    assert "banner" not in {known.name for known in found.objects}


@pytest.mark.parametrize(
    ("name", "text", "is_read"),
    [
        ("remove.yaml", _DELETION, False),
        ("replicas-patch.yaml", made("apps/v1", "Deployment", "other", spec={"replicas": 3}), False),
        ("banner-patch.yaml", _BANNER.replace("demo", "real"), False),
        ("patch-notes.yaml", made("v1", "ConfigMap", "notes", "shop"), True),
        ("patch-server.yaml", deployment("updates"), True),
    ],
)
def test_only_a_patch_is_skipped_as_one(name, text, is_read):
    _, unread, found = _read({"k8s/all.yaml": app("web", "shop") + _BANNER, f"k8s/{name}": text}, "k8s")
    assert (any(manifest.file.name == name for manifest in found.read), unread) == (is_read, "")


def test_argo_cd_applies_a_file_whatever_its_name():
    files = {"argo.yaml": application("shop", "shop"), "shop/patch.yaml": _BANNER, "shop/web.yaml": app("web")}
    assert "banner" in {known.name for known in _read(files, "argo.yaml")[2].objects}


@pytest.mark.parametrize("path", ["apps", "apps/root.yaml"])
def test_a_root_application_in_its_own_folder_keeps_what_it_deploys(path):
    files = {"apps/root.yaml": application("root", "apps", "argocd"), "apps/cache.yaml": _REMOTE}
    names, unread, _ = _read(files | {"apps/status.yaml": app("status")}, path)
    assert (names, unread) == (["status"], "Application cache installs the chart redis from a chart repository")


def test_applications_that_share_a_file_with_a_named_path_are_followed():
    files = {"argo.yaml": application("billing", "billing"), "common/banner.yaml": _BANNER}
    files["common/kustomization.yaml"] = kustomization("banner.yaml")
    for name in ("orders", "billing"):
        files |= {f"{name}/all.yaml": app(name), f"{name}/kustomization.yaml": kustomization("all.yaml", "../common")}
    assert _read(files, "orders", "argo.yaml")[:2] == (["billing", "orders"], "")


def test_a_named_chart_counts_as_its_application_renders_it():
    files = chart("web", deployment("NAME").replace("NAME", "{{ .Values.name }}"), "name: default")
    files["argo.yaml"] = application("web", "web", helm={"values": "name: real"})
    assert _read(files, "web", "argo.yaml")[:2] == (["real"], "")


@pytest.mark.parametrize(("named", "is_reported"), [("production", False), ("other.yaml", True)])
def test_an_alternative_is_reported_unless_the_user_has_chosen(named, is_reported):
    files = {"base/all.yaml": app("web"), "base/kustomization.yaml": kustomization("all.yaml"), "other.yaml": _BANNER}
    files["argo.yaml"] = application("first", "dev") + application("second", "production")
    for name in ("dev", "production"):
        files[f"{name}/kustomization.yaml"] = kustomization("../base", commonAnnotations={"stage": name})
    names, unread, found = _read(files, named, "argo.yaml", named=Named())
    assert (names, "was not followed" in unread) == (["web"], is_reported)
    assert is_reported or "'stage': 'dev'" not in str(found.objects)


def test_a_kustomization_that_deploys_its_own_folder_patches_the_others():
    setting = "- {op: add, path: /spec/namePrefix, value: real-}"
    files = {
        "cluster/own.yaml": flux("own", "cluster", patches=[{"patch": setting, "target": {"name": "shop"}}]),
        "cluster/shop.yaml": flux("shop", "apps"),
        "apps/all.yaml": app("web", "shop"),
    }
    assert _read(files, "cluster")[:2] == (["real-web"], "")


@pytest.mark.parametrize(
    ("more", "words"),
    [
        ({"k8s/secrets.yaml": _GIT_CRYPT}, "secrets.yaml is encrypted"),
        ({"k8s/worker.yaml.tmpl": deployment("worker")}, "worker.yaml.tmpl is a template"),
        ({"k8s/chart.yaml": made("helm.cattle.io/v1", "HelmChart", "db", spec={})}, "HelmChart db deploys"),
        ({"k8s/a.yaml": application("a", "a"), "a/secrets.yaml": _GIT_CRYPT}, "secrets.yaml is encrypted"),
        ({"k8s/a.yaml": application("a", "a"), "a/helmfile.yaml": "releases: []"}, "Helmfile"),
        ({"k8s/a.yaml": application("a", "a", directory={"recurse": True}), "a/b/c.jsonnet": "{}"}, "Jsonnet"),
        ({"k8s/a.yaml": flux("a", "a", components=["../../b"]), "a/all.yaml": _BANNER}, "has a component outside"),
        ({"k8s/a.yaml": application("a", "a"), **chart("a", "", type="library")}, "a library chart"),
        ({"k8s/a.yaml": application("a", "a", helm={"fileParameters": [{}]}), **chart("a", "")}, "fileParameters"),
        ({"k8s/secret.yaml.template": made("v1", "Secret", "sample")}, ""),
        ({"k8s/web.yaml.tmpl": app("web")}, ""),
        ({"k8s/values.yaml": "replicas: 3"}, ""),
        (chart("k8s/helpers", "", type="library"), ""),
    ],
)
def test_what_is_deployed_and_not_read_is_reported(more, words):
    unread = _read({"k8s/web.yaml": app("web"), **more}, "k8s")[1]
    assert words in unread
    assert bool(unread) is bool(words)


def test_a_named_path_or_release_without_objects_is_reported():
    files = {"k8s/web.yaml": app("web"), "jobs/main.jsonnet": "{}", **chart("helpers", "", type="library")}
    release = HelmRelease(chart=Path("helpers"), name="helpers")
    unread = _read(files, "k8s", "jobs", named=Named(releases=(release,)))[1]
    assert "jobs has no Kubernetes objects" in unread
    assert "helpers is a library chart" in unread


def test_a_repeated_key_does_not_drop_a_folder_with_only_a_warning():
    files = {"flux.yaml": flux("shop", "apps", targetNamespace="shop"), "apps/web.yaml": app("web")}
    files["apps/banner.yaml"] = _BANNER + "data: {text: again}\n"
    names, _, found = _read(files, "flux.yaml")
    assert names == ["web"] or any(not unread.doubtful for unread in found.unread)


def test_gitops_objects_beyond_the_limit_are_reported(monkeypatch):
    monkeypatch.setattr(following, "_MOST_FOLLOWED", 1)
    files = {"argo.yaml": application("a", "a") + application("b", "b"), "a/a.yaml": app("a"), "b/b.yaml": app("b")}
    names, unread, _ = _read(files, "argo.yaml")
    assert names == ["a"]
    assert "Application b is not followed" in unread
