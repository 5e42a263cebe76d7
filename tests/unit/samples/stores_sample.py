"""One server at a time, as discovery and the audit see it."""

from __future__ import annotations

from types import SimpleNamespace

from sim.manifests.audit.rules.data import RULES
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of

_ABOUT_DATA = ("data-not-persistent", "data-directory-not-empty", "database-replicas-diverge")


def server_of(*objects):
    (server,) = inventory_of(*objects).stateful
    return server


def on_pvc(image, path, mount=None, **own):
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    mounts = [{"name": "data", "mountPath": path, **(mount or {})}]
    return deployment("db", image, 1, {"volumes": volumes}, volumeMounts=mounts, **own)


def audited(*objects):
    """The rules about data that they break."""
    manifests = SimpleNamespace(inventory=inventory_of(*objects))
    return [rule.name for rule in RULES if rule.name in _ABOUT_DATA and any(rule.check(manifests))]
