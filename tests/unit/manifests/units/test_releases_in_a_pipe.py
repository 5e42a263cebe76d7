"""Objects of one name in Helm's output: a mistake in one namespace, and undecided where the pipe shows none."""

from __future__ import annotations

import os
from pathlib import Path

import pytest
import yaml

from tests.unit.samples.repositories import deployment, made, service, verified

_READS_TOKEN = [{"name": "TOKEN", "valueFrom": {"secretKeyRef": {"name": "login", "key": "token"}}}]


def _printed(template, document, release=""):
    data = yaml.safe_load(document)
    if release:
        data["metadata"]["labels"] = {"app.kubernetes.io/instance": release}
    return f"---\n# Source: {template}\n{yaml.safe_dump(data)}"


def _login(chart, key, release="", namespace=None, template="secret.yaml"):
    secret = made("v1", "Secret", "login", namespace, stringData={key: "made-up-7319"})
    return _printed(f"{chart}/templates/{template}", secret, release)


def _web(namespace=None, env=_READS_TOKEN):
    return _printed("web/templates/pods.yaml", deployment("web", namespace, env=env))


def _piped(text, *options):
    reader, writer = os.pipe()
    os.write(writer, text.encode())
    os.close(writer)
    with open(reader):  # noqa: PTH123 - a descriptor
        return verified({}, f"/dev/fd/{reader}", *options)


def _duplicate(done):
    (result,) = (each for each in done.report["results"] if each["rule"] == "object-duplicated")
    return result


@pytest.mark.parametrize(
    "text",
    [
        _login("db", "password") + _login("web", "token") + _web(),
        _login("web", "token") + _web() + _login("db", "password"),
        _login("web", "token", "blue") + _login("web", "password", "green") + _web(),
        _login("web", "token") + _web() + _login("web", "password") + _web(),
        _login("db", "password", namespace="default") + _login("web", "token") + _web(),
    ],
    ids=["two charts", "the other Secret is later", "labels differ", "one chart twice", "one shows a namespace"],
)
def test_two_releases_without_a_namespace_are_unknown(text):
    done = _piped(text)
    result = _duplicate(done)
    assert (done.exit_code, done.errors, result["status"]) == (3, [], "UNKNOWN")
    assert "sim.toml" in result["mend"]
    assert "web/templates/secret.yaml" in result["message"]
    assert "yaml:0" not in Path("reports/verify/latest/verify.json").read_text()


def test_a_service_whose_pods_another_release_hides_is_no_error():
    other = deployment("web").replace("app: web", "app: admin")
    text = (
        _printed("web/templates/service.yaml", service("web"))
        + _web(env=[])
        + _printed("admin/templates/a.yaml", other)
    )
    done = _piped(text)
    assert (done.exit_code, done.errors) == (3, [])


def test_an_error_that_has_nothing_to_do_with_them_stays_one():
    broken = _printed("web/templates/service.yaml", service("web", target="htp"))
    done = _piped(_login("db", "password") + _login("web", "token") + broken + _web())
    assert (done.exit_code, [file for _, file in done.errors]) == (1, ["web/templates/service.yaml"])


@pytest.mark.parametrize(("namespace", "options"), [("shop", ()), (None, ("--namespace", "shop"))])
def test_two_releases_in_one_namespace_fail_with_the_advice_to_rename(namespace, options):
    text = _login("db", "password", "db", namespace) + _login("web", "token", "web", namespace) + _web(namespace)
    done = _piped(text, *options)
    result = _duplicate(done)
    assert done.errors == [("object-duplicated", "web/templates/secret.yaml")]
    assert result["message"].endswith("unlike the first in db/templates/secret.yaml of release db")
    assert "rename one" in result["mend"]


def test_cluster_wide_objects_of_two_releases_fail():
    def role(chart):
        rules = [{"apiGroups": [""], "resources": [chart], "verbs": ["get"]}]
        return _printed(
            f"{chart}/templates/r.yaml", made("rbac.authorization.k8s.io/v1", "ClusterRole", "r", rules=rules)
        )

    assert _piped(role("db") + role("web") + _web(env=[])).errors == [("object-duplicated", "web/templates/r.yaml")]


@pytest.mark.parametrize("template", ["secret.yaml", "other.yaml"])
def test_one_release_that_has_a_name_twice_fails(template):
    done = _piped(_login("web", "password", "web") + _login("web", "token", "web", template=template) + _web())
    assert (done.exit_code, _duplicate(done)["mend"].startswith("remove one")) == (1, True)


def test_two_releases_that_show_different_namespaces_pass():
    done = _piped(_login("db", "password", namespace="db") + _login("web", "token", namespace="web") + _web("web"))
    assert (done.exit_code, _duplicate(done)["status"]) == (0, "PASS")
