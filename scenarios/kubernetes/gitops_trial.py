"""A small tree in a Git repository of its own, deployed with the sync policy of an environment's Application."""

from __future__ import annotations

import json
import os
import secrets
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import yaml

from sim.checks import operations as ops
from sim.cluster.gitops import asking
from sim.cluster.gitops.application import APPLICATIONS, NAMESPACE
from sim.cluster.resources import CONFIG_MAPS, DEPLOYMENTS, NAMESPACES, Object
from sim.errors import RigError
from sim.history import Outcome
from sim.scenario import ScenarioContext
from sim.topology.model import EnvironmentName

from .checks.gitops import FILE, FIRST

SETTINGS, EXTRA, BY_HAND, WORKLOAD = "settings", "extra", "by-hand", "workload"
"""The names of the objects."""
_GIT_TIMEOUT_S = 60.0
_GIT_SETTINGS = {
    "GIT_CONFIG_GLOBAL": os.devnull,
    "GIT_CONFIG_NOSYSTEM": "1",
    **{f"GIT_{role}_NAME": "sim" for role in ("AUTHOR", "COMMITTER")},
    **{f"GIT_{role}_EMAIL": "sim@example.invalid" for role in ("AUTHOR", "COMMITTER")},
}


@dataclass(frozen=True, slots=True)
class GitOpsTrial:
    """``name`` is the Application's, and that of the namespace which it deploys to."""

    context: ScenarioContext
    environment: EnvironmentName
    control: str
    name: str
    repository: Path
    source: Mapping[str, str]

    def commit(self, release: str, *, extra: bool = True, min_ready_s: int = 0) -> None:
        folder = self.repository / self.source["path"]
        folder.mkdir(parents=True, exist_ok=True)
        objects = [_config_map(SETTINGS, release), *([_config_map(EXTRA, FIRST)] if extra else [])]
        objects.append(_workload(self.context.cluster.pause_image, min_ready_s))
        (folder / FILE).write_text(yaml.safe_dump_all(objects))
        (folder / "kustomization.yaml").write_text(json.dumps({"resources": [FILE]}))
        self.git("add", "--all")
        self.git("commit", "--message", f"Release {release}")

    def git(self, *arguments: str) -> str:
        """Raises RigError."""
        try:
            done = subprocess.run(
                ["git", "-C", str(self.repository), *arguments],
                env={"PATH": os.environ.get("PATH", os.defpath), **_GIT_SETTINGS},
                capture_output=True,
                text=True,
                timeout=_GIT_TIMEOUT_S,
                check=False,
            )
        except (OSError, subprocess.TimeoutExpired) as error:
            raise RigError("git cannot be run.", evidence=str(error), next_step="install git") from error
        if done.returncode:
            raise RigError(f"git {arguments[0]} failed.", evidence=done.stderr[-300:])
        return done.stdout.strip()

    def sync(self) -> None:
        """As a person does."""
        asking.sync(self.context.cluster.api, self.context.clock, self.name)

    def edit_by_hand(self, release: str) -> None:
        self.context.cluster.api.patch(CONFIG_MAPS, self.name, SETTINGS, {"data": {"release": release}})

    def create_by_hand(self) -> None:
        self.context.cluster.api.create(CONFIG_MAPS, {"metadata": {"name": BY_HAND, "namespace": self.name}})

    def scale(self, replicas: int) -> None:
        """As an autoscaler does."""
        self.context.cluster.api.patch(DEPLOYMENTS, self.name, WORKLOAD, {"spec": {"replicas": replicas}}, "scale")

    def look(self, step: str) -> None:
        """Record what the cluster has after the next comparison with Git, and any sync that this leads to."""
        api = self.context.cluster.api
        status = asking.refresh(api, self.context.clock, self.name)
        maps = {found["metadata"]["name"]: found for found in api.items(CONFIG_MAPS, self.name)}
        workload = api.get(DEPLOYMENTS, self.name, WORKLOAD)
        self.context.record(
            ops.GITOPS,
            self.environment,
            Outcome.OK,
            step=step,
            control=self.control,
            sync=status["sync"]["status"],
            at_head=status["sync"]["revision"] == self.git("rev-parse", self.source["targetRevision"]),
            message="; ".join(condition["message"] for condition in status["conditions"]),
            namespace=api.get(NAMESPACES, "", self.name) is not None,
            release=maps[SETTINGS]["data"]["release"] if SETTINGS in maps else "",
            extra=EXTRA in maps,
            by_hand=BY_HAND in maps,
            replicas=workload["spec"]["replicas"] if workload else 0,
        )


@contextmanager
def trial(
    context: ScenarioContext, environment: EnvironmentName, control: str = "", change: Object | None = None
) -> Iterator[GitOpsTrial]:
    """The first release is committed, and the Application exists. ``change`` is merged into its sync policy."""
    api, name = context.cluster.api, f"gitops-{secrets.token_hex(4)}"
    spec = _rendered(context, environment)["spec"]
    with tempfile.TemporaryDirectory(prefix="sim-gitops-") as folder:
        found = GitOpsTrial(context, environment, control, name, Path(folder), spec["source"])
        found.git("init", "--initial-branch", spec["source"]["targetRevision"])
        found.commit(FIRST)
        spec["source"]["repoURL"], spec["destination"]["namespace"] = folder, name
        spec["syncPolicy"] = _merged(spec["syncPolicy"], change or {})
        try:
            api.create(APPLICATIONS, {"metadata": {"name": name, "namespace": NAMESPACE}, "spec": spec})
            yield found
        finally:
            api.delete(APPLICATIONS, NAMESPACE, name)
            api.delete(NAMESPACES, "", name)


def _rendered(context: ScenarioContext, environment: EnvironmentName) -> Object:
    overlay = context.cluster.overlay(environment)
    for application in context.cluster.applications():
        if overlay.match(application["spec"]["source"]["path"]):
            return application
    raise RigError(f"The tree has no Application for {environment}.", next_step="sim render kustomize DIR")


def _merged(policy: Object, change: Object) -> Object:
    """None removes a key."""
    merged = {key: _merged(policy.get(key, {}), new) if isinstance(new, dict) else new for key, new in change.items()}
    return {key: value for key, value in {**policy, **merged}.items() if value is not None}


def _config_map(name: str, release: str) -> Object:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"release": release}}


def _workload(image: str, min_ready_s: int) -> Object:
    """Its pods are never scheduled: only their number matters."""
    pod = {"schedulingGates": [{"name": "sim.local/counted-only"}], "containers": [{"name": "app", "image": image}]}
    spec = {
        "replicas": 1,
        "minReadySeconds": min_ready_s,
        "selector": {"matchLabels": {"app": WORKLOAD}},
        "template": {"metadata": {"labels": {"app": WORKLOAD}}, "spec": pod},
    }
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": WORKLOAD}, "spec": spec}
