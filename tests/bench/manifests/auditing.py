"""``sim audit`` on 200 and on 2,000 workloads, beside kube-score if that is in PATH. CPU seconds of each command."""

from __future__ import annotations

import resource
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import yaml

from tests.bench.measuring import Figure, keep

_FEW, _MANY = 200, 2000


def write_workloads(file: Path, number: int) -> None:
    """In one namespace, each with a Service, a ConfigMap, a budget and a policy; each calls the one before it."""
    objects = [
        each
        for index in range(number)
        for each in _workload(f"app-{index}", f"app-{(index - 1) % number}", f"app-{(index + 1) % number}")
    ]
    file.write_text(yaml.dump_all(objects, Dumper=yaml.CSafeDumper))


def _workload(name: str, server: str, client: str) -> list[dict]:
    def made(version: str, kind: str, **rest: object) -> dict:
        return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": "shop"}, **rest}

    def pods(app: str) -> dict:
        return {"matchLabels": {"app": app, "tier": "back"}}

    container = {
        "name": "main",
        "image": f"{name}:latest",  # so that each workload has a finding to be located
        "ports": [{"name": "http", "containerPort": 8080}],
        "envFrom": [{"configMapRef": {"name": name}}],
        "resources": {"requests": {"cpu": "100m", "memory": "64Mi"}, "limits": {"memory": "128Mi"}},
        "readinessProbe": {"httpGet": {"path": "/", "port": "http"}},
    }
    template = {"metadata": {"labels": pods(name)["matchLabels"]}, "spec": {"containers": [container]}}
    policy = {
        "podSelector": pods(name),
        "ingress": [{"from": [{"podSelector": pods(client)}], "ports": [{"port": 8080}]}],
        "egress": [{"to": [{"podSelector": pods(server)}]}, {"ports": [{"port": 53, "protocol": "UDP"}]}],
    }
    return [
        made("apps/v1", "Deployment", spec={"replicas": 2, "selector": pods(name), "template": template}),
        made("v1", "Service", spec={"selector": {"app": name}, "ports": [{"port": 80, "targetPort": "http"}]}),
        made("v1", "ConfigMap", data={"SERVER_URL": f"http://{server}.shop.svc"}),
        made("policy/v1", "PodDisruptionBudget", spec={"minAvailable": 1, "selector": pods(name)}),
        made("networking.k8s.io/v1", "NetworkPolicy", spec=policy),
    ]


def measure(rounds: int, reports: Path) -> None:
    audit, score = (sys.executable, "-m", "sim", "audit", "--no-server"), shutil.which("kube-score")
    cpu_s: dict[str, list[float]] = {"few": [], "many": [], "kube-score": []}
    with tempfile.TemporaryDirectory(prefix="sim-bench-") as folder:
        few, many = Path(folder, "few.yaml"), Path(folder, "many.yaml")
        write_workloads(few, _FEW)
        write_workloads(many, _MANY)
        for _ in range(rounds):
            cpu_s["few"].append(_cpu_s(*audit, str(few)))
            cpu_s["many"].append(_cpu_s(*audit, str(many)))
            if score is not None:
                cpu_s["kube-score"].append(_cpu_s(score, "score", str(many), exit_code=1))
    growth, share = (
        [own / other for own, other in zip(cpu_s["many"], cpu_s[key], strict=False)] for key in ("few", "kube-score")
    )
    figures = (
        Figure(f"CPU time for {_MANY} workloads ÷ for {_FEW}", "≤", 12, growth),
        Figure(f"CPU time ÷ kube-score's, {_MANY} workloads", "≤", 0.5, share),
    )
    keep("Audit", figures, {"cpu_s": cpu_s}, reports)


def _cpu_s(*command: str, exit_code: int = 0) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    ended = subprocess.run(command, stdout=subprocess.DEVNULL, check=False)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    if ended.returncode != exit_code:
        raise subprocess.CalledProcessError(ended.returncode, command)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
