"""A chart is rendered for the version and the APIs of the cluster that gets it."""

from __future__ import annotations

import json

import pytest

from sim.support.settings.project import find_project
from sim.verify.sources import Sources
from tests.unit.samples.repositories import app, chart, made, write

_SEEN = made(
    "v1",
    "ConfigMap",
    "seen",
    data={
        "version": "{{ .Capabilities.KubeVersion.Version }}",
        "group": '{{ .Capabilities.APIVersions.Has "example.org/v1" }}',
        "kind": '{{ .Capabilities.APIVersions.Has "example.org/v1/Thing" }}',
        "other": '{{ .Capabilities.APIVersions.Has "example.net/v1" }}',
    },
)


@pytest.fixture(autouse=True)
def _with_settings(monkeypatch):
    monkeypatch.delenv("SIM_PROJECT", raising=False)


def _target(*kubelet_versions):
    items = [{"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": "v1.example.org"}}]
    for number, version in enumerate(kubelet_versions):
        status = {"nodeInfo": {"kubeletVersion": version}}
        items.append({"apiVersion": "v1", "kind": "Node", "metadata": {"name": f"n{number}"}, "status": status})
    return {"sim.toml": 'target = "cluster.json"', "cluster.json": json.dumps({"items": items})}


def _read(files, **head):
    write(chart("web", app("web") + _SEEN, **head) | files)
    (unit,) = Sources().with_arguments(["web"], find_project()).read()
    return unit.manifests


def _seen(manifests):
    return next(data["data"] for known, data in manifests.objects.items() if known.name == "seen")


def test_a_chart_sees_the_targets_newest_version_and_its_apis():
    manifests = _read(_target("v1.9.11-eks-1", "v1.31.4-eks-2"))
    assert _seen(manifests) == {"version": "v1.31.4-eks-2", "group": "true", "kind": "true", "other": "false"}
    assert not any("without" in note for note in manifests.notes)


@pytest.mark.parametrize("files", [{}, {"sim.toml": 'target = "not-committed.json"'}])
def test_without_a_target_it_sees_sims_cluster_and_a_note_names_what_it_looked_for(files):
    manifests = _read(files, kubeVersion=">=1.30.0 <1.35.0")
    assert _seen(manifests) == {"version": "v1.34.3", "group": "false", "kind": "false", "other": "false"}
    assert any("without example.net/v1, example.org/v1" in note for note in manifests.notes)


def test_without_a_target_a_chart_for_a_newer_cluster_gets_that():
    assert _seen(_read({}, kubeVersion=">= 1.40-0"))["version"] == "v1.40.0"


@pytest.mark.parametrize(
    ("files", "causes"), [({}, ["unavailable"]), (_target("v1.31.0"), ["not-built"]), (_target("v1.29.0"), [])]
)
def test_a_chart_for_older_clusters_fails_only_for_a_target_that_is_newer(files, causes):
    assert [failure.cause for failure in _read(files, kubeVersion="<1.30.0").failures] == causes
