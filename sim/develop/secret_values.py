"""Carries the values of Secrets from one stack to another: its data admits only those passwords, and needs its keys."""

from __future__ import annotations

import base64
import json
from collections.abc import Iterable, Sequence
from dataclasses import replace

from sim.cluster.resources import PODS, SECRETS, Object, name_of, namespace_of
from sim.cluster.running import RunningCluster
from sim.develop.generated_values import GENERATED_FILE
from sim.develop.saved import SavedDeployment, load_deployment, save_deployment
from sim.stacks.saved import checkpoints, cluster_state
from sim.support.whole_files import replace_file


def with_secrets(deployment: SavedDeployment, secrets: Sequence[Object]) -> SavedDeployment:
    objects = [(known, _with_values(body, known.created_in, secrets)) for known, body in deployment.objects]
    changed = replace(deployment, objects=objects)
    return replace(changed, secrets=deployment.secrets | changed.inventory().secrets)


def _with_values(body: Object, namespace: str, secrets: Iterable[Object]) -> Object:
    """Each value goes where the manifest has it, so that the next ``sim up`` finds it there."""
    for secret in secrets if body.get("kind") == SECRETS.kind else ():
        if (namespace_of(secret), name_of(secret)) == (namespace, name_of(body)):
            texts = {key: base64.b64decode(text).decode(errors="replace") for key, text in secret["data"].items()}
            for part, values in (("data", secret["data"]), ("stringData", texts)):
                if isinstance(body.get(part), dict):
                    body = body | {part: {key: values.get(key, old) for key, old in body[part].items()}}
    return body


def adopt_secrets(running: RunningCluster, first_start: checkpoints.Checkpoint) -> None:
    """Gives the stack those of the snapshot that has become its first start, once."""
    if first_start.secrets:
        _save_secrets(running, first_start.secrets)
        _apply_secrets(running, first_start.secrets)
        checkpoints.save(running.cluster.id, checkpoints.FIRST_START, replace(first_start, secrets=[]))


def _save_secrets(running: RunningCluster, secrets: Sequence[Object]) -> None:
    """Enters them in what sim knows of the stack."""
    stack_id, file = running.cluster.id, running.cluster.folder / cluster_state.APPLIED_FILE
    save_deployment(stack_id, with_secrets(load_deployment(stack_id), secrets))
    file.with_name(GENERATED_FILE).unlink(missing_ok=True)
    applied = json.loads(file.read_bytes())
    updated = {name: _with_values(body, namespace_of(body) or "default", secrets) for name, body in applied.items()}
    replace_file(file, json.dumps(updated).encode())


def _apply_secrets(running: RunningCluster, secrets: Sequence[Object]) -> None:
    """Gives the cluster those values. A pod with an init container, which may have copied the old ones, is replaced."""
    api, changed = running.api, set()
    for secret in secrets:
        address = SECRETS, namespace_of(secret), name_of(secret)
        live = api.get(*address)
        if live is None:
            api.create(SECRETS, secret)
        elif not secret["data"].items() <= live.get("data", {}).items():
            changed.add(namespace_of(secret))
            if live.get("immutable"):
                api.delete(*address)
                api.create(SECRETS, live | {"metadata": secret["metadata"], "data": live["data"] | secret["data"]})
            else:
                api.patch(*address, {"data": secret["data"]})
    for pod in api.items(PODS):
        owners = {owner["kind"] for owner in pod["metadata"].get("ownerReferences", ())}
        is_replaced = owners & {"ReplicaSet", "StatefulSet", "DaemonSet"}
        if namespace_of(pod) in changed and is_replaced and pod["spec"].get("initContainers"):
            api.delete(PODS, namespace_of(pod), name_of(pod), {"gracePeriodSeconds": 1})
