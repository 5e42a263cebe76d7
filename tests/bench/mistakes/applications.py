"""The healthy deployments, their images, and their files in a namespace of one's choice."""

from __future__ import annotations

import hashlib
import json
import secrets
import subprocess
import tempfile
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

import docker
import yaml

from sim.engine.images.own_build import build_image
from sim.support.programs import program_path
from sim.support.settings.image_build import Build
from tests.docker.applications import FOLDER, journey_of, write_build_context

Manifest = dict[str, Any]

ROOT = Path(__file__).parents[3]
_SHOP = ROOT / "docs/examples/shop"
_OWN_IMAGES = ("example.org/application:1", "example.org/shop/orders:1.0.0")


@dataclass(frozen=True, slots=True)
class Application:
    """``service`` and ``port``: where customers call it. ``public_path``: what its Ingress must route.

    No request shows what a worker has done, so ``results_command`` lists that in the workload ``results_in``.
    """

    source: Path
    service: str
    port: int = 80
    public_path: str = ""
    results_in: str = ""
    results_command: str = ""


APPLICATIONS = {
    "shop": Application(
        _SHOP / "app",
        "orders",
        public_path="/orders",
        results_in="mysql",
        results_command='MYSQL_PWD=$MYSQL_PASSWORD mysql -u shop shop -Ne "SELECT item FROM shipments"',
    ),
    "celery": Application(FOLDER / "celery", "web", results_in="store", results_command="redis-cli -e hkeys orders"),
    "gitea": Application(FOLDER / "gitea", "gitea", port=3000),
    "wordpress": Application(FOLDER / "wordpress", "blog"),
}


@cache
def password() -> str:
    """What replaces ``$password`` when manifests are deployed, so that no change's description has it."""
    return f"pw-{secrets.token_hex(8)}"


@cache
def healthy_manifests(application: str) -> Sequence[Manifest]:
    if application == "shop":
        command = [program_path("kubectl"), "kustomize", _SHOP / "overlays/corrected"]
        text = subprocess.run(command, check=True, capture_output=True, text=True).stdout
    else:
        text = (FOLDER / application / "manifests.yaml").read_text()
    return tuple(yaml.safe_load_all(text))


def workloads_in(manifests: Iterable[Manifest]) -> list[Manifest]:
    return [manifest for manifest in manifests if manifest["kind"] in {"Deployment", "StatefulSet"}]


def deployable(application: str, manifests: Sequence[Manifest], namespace: str) -> list[Manifest]:
    """Copies with the built image and a password, after their Namespace."""
    text = json.dumps(manifests).replace("$password", password())
    for image in _OWN_IMAGES:
        text = text.replace(image, image_of(application))
    home = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}}
    copies = [home]
    for manifest in json.loads(text):
        if manifest["kind"] == "Namespace":
            home["metadata"] = manifest["metadata"] | {"name": namespace}
        else:
            manifest["metadata"]["namespace"] = namespace
            copies.append(manifest)
    for workload in workloads_in(copies):
        # No node has this taint. It keeps sim from drilling another namespace's workload of the same shape instead.
        workload["spec"]["template"]["spec"]["tolerations"] = [{"key": namespace, "operator": "Exists"}]
    return copies


def journey(application: str, namespace: str) -> str:
    """Its entry for sim.toml, which has the namespace's name."""
    if application != "shop":
        return journey_of(application, namespace, password())
    settings = (_SHOP / "sim.toml").read_text()
    entry = settings[settings.index("[[journeys]]") :]
    return entry.replace('"order"', f'"{namespace}"').replace(".shop/", f".{namespace}/")


def accepted_findings(application: str, namespace: str) -> list[dict[str, str]]:
    """What the shop's owner accepts, for this namespace alone."""
    if application != "shop":
        return []
    entries = yaml.safe_load((_SHOP / "sim-accepted.yaml").read_text())
    for entry in entries:
        entry["subject"] = entry.get("subject", "* shop/*").replace(" shop/", f" {namespace}/")
    return entries


def digest_of(folder: Path) -> str:
    """A short digest of the source files below it."""
    digest = hashlib.sha256()
    for file in sorted(folder.rglob("*")):
        if file.is_file() and "__pycache__" not in file.parts:
            digest.update(file.read_bytes())
    return digest.hexdigest()[:8]


@cache
def image_of(application: str) -> str:
    return f"sim-built/{application}:{digest_of(APPLICATIONS[application].source)}"


def ensure_image(client: docker.DockerClient, application: str) -> None:
    if client.api.images(image_of(application)):
        return
    with tempfile.TemporaryDirectory() as folder:
        context = write_build_context(APPLICATIONS[application].source, Path(folder, "image"))
        built, _ = build_image(client, application, Build(context), print)
    client.api.tag(built, *image_of(application).split(":"))
