"""Hooks with which Helm cannot install a chart, or deletes something at each upgrade."""

from __future__ import annotations

import pytest
import yaml

from tests.unit.samples.repositories import IN_GIT, app, application, chart, deployment, made, verified

_POD = {
    "restartPolicy": "Never",
    "containers": [{"name": "main", "image": "example.org/web:1", "envFrom": [{"secretRef": {"name": "login"}}]}],
}
_SECRET = made("v1", "Secret", "login", stringData={"user": "shop"})
_EXTERNAL_SECRET = made("external-secrets.io/v1", "ExternalSecret", "z", spec={"target": {"name": "login"}})
_CLAIM = made("v1", "PersistentVolumeClaim", "files", spec={"resources": {"requests": {"storage": "1Gi"}}})
_ARGO_CD = IN_GIT | {"apps/web.yaml": application("web", "web")}


def _hook(text, events, **more):
    data = yaml.safe_load(text)
    annotations = {f"helm.sh/hook-{name.replace('_', '-')}": value for name, value in more.items()}
    data["metadata"]["annotations"] = {"helm.sh/hook": events, **annotations}
    return "---\n" + yaml.safe_dump(data)


def _job(name, events="pre-install,pre-upgrade"):
    return _hook(made("batch/v1", "Job", name, spec={"template": {"spec": _POD}}), events)


def _found(rule, files, *paths):
    results = verified(files, *paths).report["results"]
    return [(each["severity"], each["message"]) for each in results if (each["rule"], each["status"]) == (rule, "FAIL")]


@pytest.mark.parametrize(
    ("templates", "why"),
    [
        (_job("migrate") + _SECRET, "is created only after all pre-install hooks"),
        (_job("migrate") + _EXTERNAL_SECRET, "is created only after all pre-install hooks"),
        (_job("migrate") + _hook(_SECRET, "pre-upgrade"), "is created only after all pre-install hooks"),
        (_job("migrate") + _hook(_SECRET, "pre-install", weight="1"), "is a hook of a higher weight"),
        (_job("a-migration") + _hook(_SECRET, "pre-install"), "is a hook of the same weight, and later by name"),
        (_job("a-migration") + _hook(_SECRET, "pre-install", weight="-1"), ""),
        (_job("migrate") + _hook(_SECRET, "pre-install"), ""),
        (_job("migrate", "post-install,pre-upgrade") + _SECRET, ""),
        (_job("migrate"), ""),
    ],
)
def test_a_pre_install_hook_has_only_what_earlier_hooks_create(templates, why):
    found = _found("hook-runs-too-early", chart("web", app("web") + templates), "web")
    assert found == ([("error", f"this pre-install hook needs Secret login, which {why}")] if why else [])


def test_what_is_deployed_beside_the_release_or_without_helm_is_in_time():
    beside = chart("web", app("web") + _job("migrate")) | {"k8s/secret.yaml": _SECRET}
    assert not _found("hook-runs-too-early", beside, "web", "k8s")
    assert not _found("hook-runs-too-early", {"plain/all.yaml": app("web") + _job("migrate") + _SECRET}, "plain")


@pytest.mark.parametrize(("secret", "findings"), [(_SECRET, 1), (_hook(_SECRET, "pre-install"), 0)])
def test_argo_cd_applies_the_hooks_of_one_weight_together(secret, findings):
    files = chart("web", app("web") + _job("a-migration") + secret) | _ARGO_CD
    assert len(_found("hook-runs-too-early", files, "apps")) == findings


@pytest.mark.parametrize(
    ("templates", "severities"),
    [
        (_hook(deployment("worker"), "post-install,post-upgrade"), ["warning"]),
        (_hook(_CLAIM, "pre-install, pre-upgrade"), ["error"]),
        (_hook(_CLAIM, "pre-install"), []),
        (_hook(deployment("proxy"), "pre-upgrade", delete_policy="before-hook-creation,hook-succeeded"), []),
        (deployment("worker") + _CLAIM + _job("migrate"), []),
    ],
)
def test_an_upgrade_deletes_its_hooks_before_it_creates_them(templates, severities):
    found = _found("hook-deleted-by-upgrade", chart("web", app("web") + templates), "web")
    assert [severity for severity, _ in found] == severities
