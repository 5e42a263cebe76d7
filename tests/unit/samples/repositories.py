"""Small repositories, and ``sim verify``'s static steps on them as a user runs them."""

from __future__ import annotations

import json
from dataclasses import dataclass
from pathlib import Path

import yaml
from click.testing import CliRunner

from sim.cli.verify.command import verify_manifests

URL = "https://git.example.com/team/deploy.git"
GUESS = "a setting that sim chose"
IN_GIT = {".git/config": f'[remote "origin"]\n\turl = {URL}\n', ".git/HEAD": "ref: refs/heads/main\n"}
PROBE = {"tcpSocket": {"port": 80}}


def made(version, kind, name, namespace=None, **rest):
    metadata = {"name": name, **({"namespace": namespace} if namespace else {})}
    return "---\n" + yaml.safe_dump({"apiVersion": version, "kind": kind, "metadata": metadata, **rest})


def deployment(name, namespace=None, image=None, replicas=2, pod=None, **container):
    main = {"name": "main", "image": image or f"example.org/{name}:1", "ports": [{"name": "http", "containerPort": 80}]}
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [main | container], **(pod or {})}}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    return made("apps/v1", "Deployment", name, namespace, spec=spec)


def service(name, namespace=None, target="http", app=None):
    spec = {"selector": {"app": app or name}, "ports": [{"port": 80, "targetPort": target}]}
    return made("v1", "Service", name, namespace, spec=spec)


def app(name, namespace=None, target="http", selects=None):
    return deployment(name, namespace, readinessProbe=PROBE) + service(name, namespace, target, selects)


def kustomization(*resources, **more):
    return yaml.safe_dump({"resources": list(resources), **more})


def chart(folder, templates, values="{}", **more):
    head = {"apiVersion": "v2", "name": Path(folder).name, "version": "0.1.0", **more}
    return {
        f"{folder}/Chart.yaml": yaml.safe_dump(head),
        f"{folder}/values.yaml": values,
        f"{folder}/templates/all.yaml": templates.replace("TARGET", "{{ .Values.target }}"),
    }


def application(name, path, namespace="shop", url=URL, **source):
    destination = {"name": "in-cluster", "namespace": namespace}
    spec = {"project": "default", "source": {"repoURL": url, "path": path, **source}, "destination": destination}
    return made("argoproj.io/v1alpha1", "Application", name, "argocd", spec=spec)


def flux(name, path, **spec):
    spec = {"path": path, "sourceRef": {"kind": "GitRepository", "name": "flux-system"}, **spec}
    return made("kustomize.toolkit.fluxcd.io/v1", "Kustomization", name, "flux-system", spec=spec)


@dataclass
class Verified:
    exit_code: int
    report: dict
    said: str

    def of(self, status, *severities):
        own = (each for each in self.report["results"] if each["status"] == status)
        return [each for each in own if each["severity"] in severities]

    @property
    def errors(self):
        return sorted((each["rule"], each["file"]) for each in self.of("FAIL", "error", "critical"))

    @property
    def undecided(self):
        """The rules of the UNKNOWN results that count."""
        return {
            each["rule"] for each in self.report["results"] if each["status"] == "UNKNOWN" and each["origin"] == GUESS
        }

    @property
    def warnings(self):
        return {each["rule"] for each in self.of("FAIL", "warning")}

    @property
    def expected(self):
        return {each["rule"] for each in self.of("FAIL", "note")}

    @property
    def not_read(self):
        return " | ".join(each["message"] for each in self.report["results"] if each["rule"] == "source-unavailable")

    @property
    def units(self):
        return {each["name"]: each["workloads"] for each in self.report["units"]}


def write(files):
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)


def verified(files, *arguments):
    """In the current folder. It also checks that nothing there but the report has changed."""

    def tree():
        return {each: each.read_bytes() for each in Path().rglob("*") if each.is_file() and each.parts[0] != "reports"}

    write(files)
    before, words = tree(), [*(arguments or ["."]), "--only", "1,2", "--no-server", "--json"]
    ran = CliRunner().invoke(verify_manifests, words, standalone_mode=False, catch_exceptions=False)
    assert tree() == before
    return Verified(ran.return_value, json.loads(ran.stdout), ran.stderr)
