"""What is not in the repository leaves only the findings that depend on it not checked."""

from __future__ import annotations

import subprocess
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from sim.support.programs import program_path
from tests.unit.samples.repositories import app, chart, deployment, kustomization, made, service, verified, write

_BOTH = pytest.mark.parametrize("target", ["http", "absent"])


def _from_secret(variable, secret, key="password"):
    return {"name": variable, "valueFrom": {"secretKeyRef": {"name": secret, "key": key}}}


@pytest.mark.parametrize("key", ["password", "pasword"])
def test_encrypted_secrets_have_their_keys_but_no_values(key):
    sops = made("v1", "Secret", "db", stringData={"password": "ENC[AES256_GCM,data:a]"}, sops={"version": "3.9.0"})
    sealed = made("bitnami.com/v1alpha1", "SealedSecret", "web", spec={"encryptedData": {"password": "AgB"}})
    ports = [{"name": "http", "containerPort": 3306}]
    server = deployment(
        "db", image="mysql:8.0", replicas=1, ports=ports, env=[_from_secret("MYSQL_ROOT_PASSWORD", "db")]
    )
    login = [{"name": "DB_HOST", "value": "db"}, {"name": "DB_USER", "value": "root"}]
    client = deployment("web", env=[*login, _from_secret("DB_PASSWORD", "web", key)])
    found = verified({"all.yaml": sops + sealed + server + service("db") + client})
    assert found.errors == [("key-missing", "all.yaml")] * (key != "password")
    assert "secret-in-manifest" not in found.warnings
    assert not any(each["rule"] == "client-password-differs" for each in found.report["results"])


def test_fields_with_placeholders_are_not_checked_until_they_are_given():
    text = deployment("web", image="example.org/web:${TAG}", replicas="${REPLICAS}") + service("web", target="${PORT}")
    found = verified({"web.yaml": text + service("other", app="wbe")})
    assert found.errors == [("service-without-pods", "web.yaml")]
    assert "PORT, REPLICAS, TAG" in found.not_read
    given = verified({"web.yaml": text}, ".", *("--set", "TAG=1", "--set", "REPLICAS=2", "--set", "PORT=absent"))
    assert (given.errors, given.not_read) == ([("service-port-unknown", "web.yaml")], "")


@pytest.mark.parametrize("by_hpa", [False, True])
def test_only_findings_that_rest_on_a_made_up_replica_count_are_left_out(by_hpa):
    pdb = {"selector": {"matchLabels": {"app": "web"}}, "minAvailable": 1}
    text = deployment("web", replicas=2 if by_hpa else "${PODS}", env=[_from_secret("TOKEN", "absent")])
    text += made("policy/v1", "PodDisruptionBudget", "keep-one", spec=pdb)
    if by_hpa:
        hpa = {"scaleTargetRef": {"kind": "Deployment", "name": "web"}, "minReplicas": "${PODS}", "maxReplicas": 5}
        text += made("autoscaling/v2", "HorizontalPodAutoscaler", "scaler", spec=hpa | {"metrics": [{"type": "Pods"}]})
    guessed = verified({"web.yaml": text})
    assert guessed.errors == []
    assert "reference-missing" in guessed.expected
    assert verified({}, ".", "--set", "PODS=1").errors == [("drain-blocked", "web.yaml")]


def test_a_shells_variables_are_no_placeholders():
    assert verified({"web.yaml": deployment("web", command=["sh", "-c", "${PROGRAM}"])}).not_read == ""


@_BOTH
def test_a_value_that_is_given_at_the_installation_is_named_and_the_rest_is_checked(target):
    secret = made("v1", "Secret", "web", stringData={"key": "KEY"}).replace(
        "KEY", '{{ required "give it" .Values.key }}'
    )
    found = verified(chart("web", secret + app("web", target=target)), "web")
    assert (found.exit_code, "the value key is given" in found.not_read) == (3 if target == "http" else 1, True)
    given = verified({}, ".", "--set", "key=Zq81-not-for-reports")
    assert (given.not_read, "Zq81" in str(given.report)) == ("", False)


def test_a_value_that_a_helper_requires_is_found_by_its_message():
    helper = {"web/templates/_key.tpl": '{{ define "key" }}{{ required "give a key" .Values.key }}{{ end }}'}
    found = verified(chart("web", app("web") + '# {{ include "key" . }}\n') | helper)
    assert (found.report["workloads"], "the value key is given" in found.not_read) == (1, True)


@_BOTH
def test_a_dependency_in_the_repository_is_rendered_from_a_copy(target):
    needs = [{"name": "thumbs", "version": "0.1.0", "repository": "file://../thumbs"}]
    files = chart("site", app("site"), dependencies=needs) | chart("thumbs", app("thumbs", target=target))
    found = verified(files, "site")
    assert found.units == {"site": 2}
    assert found.errors == [("service-port-unknown", "thumbs/templates/all.yaml")] * (target != "http")


def test_charts_that_depend_on_each_other_get_a_message():
    def needing(name):
        return [{"name": name, "version": "0.1.0", "repository": f"file://../{name}"}]

    files = chart("one", app("one"), dependencies=needing("two")) | chart("two", "", dependencies=needing("one"))
    assert "depends on itself" in verified(files, "one").of("FAIL", "error")[0]["message"]


def test_a_remote_dependency_is_unknown_until_it_is_pulled(tmp_path):
    served, helm = tmp_path / "served", program_path("helm")
    write(chart(str(tmp_path / "cache"), app("cache", target="absent")))
    subprocess.run([helm, "package", tmp_path / "cache", "--destination", served], check=True, capture_output=True)
    subprocess.run([helm, "repo", "index", served], check=True)
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=served)) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        needs = [{"name": "cache", "version": "0.1.0", "repository": f"http://127.0.0.1:{server.server_port}"}]
        without = verified(chart("web", app("web") + service("cache-read", app="cache"), dependencies=needs), "web")
        pulled = verified({}, "web", "--pull")
        server.shutdown()
    assert (without.exit_code, without.not_read) == (3, "the dependency cache is not downloaded")
    assert (pulled.report["workloads"], pulled.not_read, len(pulled.errors)) == (2, "", 1)


@_BOTH
def test_a_kustomization_is_built_without_what_is_remote_secret_or_a_plug_in(target):
    absent = {"generators": ["plug-in.yaml"], "secretGenerator": [{"name": "web", "envs": ["secret.env"]}]}
    plug_in = made("example.org/v1", "Generator", "run").replace(
        "metadata:", "metadata:\n  annotations: {config.kubernetes.io/function: 'exec: {path: ./run.sh}'}"
    )
    files = {"web.yaml": app("web", target=target), "plug-in.yaml": plug_in, "run.sh": "#!/bin/sh\ntouch ran\n"}
    write(files | {"kustomization.yaml": kustomization("web.yaml", "https://example.org/base.yaml", **absent)})
    Path("run.sh").chmod(0o755)
    found = verified({})
    assert found.errors == [("service-port-unknown", "web.yaml")] * (target != "http")
    assert all(words in found.not_read for words in ("is remote", "is a plugin", "secret.env"))


def test_a_file_outside_its_folder_is_a_warning_and_outside_the_repository_it_is_not_read():
    files = {"web.yaml": app("web"), "k8s/kustomization.yaml": kustomization("../web.yaml")}
    inside = verified(files, "k8s")
    assert (inside.exit_code, inside.report["workloads"], inside.warnings) == (0, 1, {"build-failed"})
    outside = verified({"../web.yaml": app("web"), "k8s/kustomization.yaml": kustomization("../../web.yaml")}, "k8s")
    assert (outside.exit_code, outside.report["workloads"]) == (1, 0)


def test_a_kustomize_that_crashes_is_not_the_users_error(tmp_path, monkeypatch):
    write({str(tmp_path / "bin/kubectl"): "#!/bin/sh\necho 'panic: runtime error' >&2\nexit 2\n"})
    (tmp_path / "bin/kubectl").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=":")
    found = verified({"kustomization.yaml": kustomization("web.yaml"), "web.yaml": app("web")})
    assert (found.exit_code, found.report["workloads"]) == (0, 1)
