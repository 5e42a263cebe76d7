"""A cluster that stands for the user's, with manifests and an account for ``--context``."""

from __future__ import annotations

import json
import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from sim.clock import SystemClock
from sim.cluster.inspection.health import HEALTHY, health_of
from sim.cluster.probing.own_pods import ROLE
from sim.cluster.resources import DEPLOYMENTS, NAMESPACES, NODES, PODS, STATEFUL_SETS, name_of
from sim.cluster.running import RunningCluster
from sim.cluster.shared.consent import LABEL
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S
from tests.docker.kept import SIM

NAMESPACE = "staging"
MANIFESTS = Path(__file__).with_name("context_shop.yaml")
KINDS = "pods,deployments,networkpolicies,leases,roles,rolebindings,serviceaccounts"


@dataclass
class Staging:
    running: RunningCluster
    folder: Path
    namespace: str = NAMESPACE
    manifests: Path = MANIFESTS

    def kubectl(self, *arguments: str, stdin: str = "") -> str:
        done = self.running.kubectl("-n", self.namespace, *arguments, stdin=stdin)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def start(self, *options: str) -> subprocess.Popen[str]:
        """Without an engine, and without sim's saved state."""
        hidden = {"DOCKER_HOST": "unix:///no-engine.sock", "XDG_STATE_HOME": str(self.folder / "state")}
        environment = os.environ | hidden | {"KUBECONFIG": str(self.folder / "kubeconfig")}
        command = [
            *SIM,
            "verify",
            str(self.manifests),
            "--no-topology",
            "--report",
            str(self.folder / "reports"),
            *options,
        ]
        return subprocess.Popen(
            command, cwd=self.folder, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        )

    def verify(self, *options: str) -> tuple[int, str]:
        with self.start("--context", "staging", *options) as process:
            out, err = process.communicate()
        return process.returncode, out if "--json" in options and out else out + err

    def sims_objects(self) -> list[str]:
        return self.kubectl("get", f"{KINDS},clusterroles,clusterrolebindings", "-l", ROLE, "-o", "name").split()

    def cordoned(self) -> list[str]:
        return [name_of(node) for node in self.running.api.items(NODES) if node["spec"].get("unschedulable")]

    def is_healthy(self) -> bool:
        found = [each for kind in (DEPLOYMENTS, STATEFUL_SETS) for each in self.running.api.items(kind, self.namespace)]
        return set(map(health_of, found)) == {HEALTHY} and not self.sims_objects()

    def history(self) -> list[dict[str, Any]]:
        return list(map(json.loads, (self.folder / "reports/latest/history.jsonl").read_text().splitlines()))

    def set_up(self) -> None:
        """As its owner would: the Role is the one that sim prints."""
        if self.running.api.get(NAMESPACES, "", self.namespace) is None:
            self.kubectl("apply", "-f", str(self.manifests))
            with self.start("--print-role") as printing:
                role = next(yaml.safe_load_all(printing.communicate()[0]))
            self.kubectl("apply", "-f", "-", stdin=json.dumps(role))
            self.kubectl("create", "serviceaccount", "driller")
            self.kubectl("create", "rolebinding", "driller", "--role=sim", f"--serviceaccount={self.namespace}:driller")
        self.kubectl("label", "--overwrite", "namespace", self.namespace, f"{LABEL}=allowed")
        config = yaml.safe_load(self.running.cluster.kubeconfig.read_text())
        token = self.kubectl("create", "token", "driller", "--duration=3h").strip()
        config["users"] = [{"name": "driller", "user": {"token": token}}]
        context = {"cluster": config["clusters"][0]["name"], "user": "driller"}
        config["contexts"] = [{"name": "staging", "context": context}]
        (self.folder / "kubeconfig").write_text(yaml.safe_dump(config | {"current-context": ""}))
        assert poll(self.is_healthy, SystemClock(), deadline_s=5 * DEADLINE_S, poll_s=1.0), self.kubectl("get", "pods")

    @contextmanager
    def drainable(self, app: str) -> Iterator[str]:
        """A labelled node with a pod of that workload. The account also has the ClusterRole that sim prints."""
        with self.start("--print-role") as printing:
            *_, role = yaml.safe_load_all(printing.communicate()[0])
        name = name_of(role)
        node = self.running.api.items(PODS, self.namespace, labelSelector=f"app={app}")[0]["spec"]["nodeName"]
        self.kubectl("create", "-f", "-", stdin=json.dumps(role))
        account = f"--serviceaccount={self.namespace}:driller"
        self.kubectl("create", "clusterrolebinding", name, f"--clusterrole={name}", account)
        self.kubectl("label", "node", node, f"{LABEL}=allowed")
        try:
            yield node
        finally:
            self.kubectl("label", "node", node, f"{LABEL}-")
            self.kubectl("uncordon", node)
            self.kubectl("delete", "clusterrolebinding,clusterrole", name)


def outcomes_in(printed: str) -> dict[tuple[str, str, str, str], dict[str, Any]]:
    results = json.loads(printed)["results"]
    return {
        (each["status"], each["rule"], each["subject"].rpartition("/")[2], each["aspect"]): each for each in results
    }


def planned(printed: str, verb: str) -> set[tuple[str, str]]:
    """Drill and workload of each line of a dry run that begins with the verb."""
    parts = re.findall(r"^Drill '([^']+)'.*\n((?:  .*\n)*)", printed, re.MULTILINE)
    return {(drill, each) for drill, lines in parts for each in re.findall(rf"  {verb} (\S+ \S+):", lines)}
