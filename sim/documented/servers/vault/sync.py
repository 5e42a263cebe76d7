"""Stands in for the External Secrets operator (section 10): keeps a service's Kubernetes Secret in sync with the store.

The caller passes the time, so a refresh interval of an hour takes no hour to try.
"""

from __future__ import annotations

import base64
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from sim.documented.servers.vault.entries import entries
from sim.documented.servers.vault.protocol import SecretsSession
from sim.errors import BadInput, Refused, Unreachable
from sim.topology.model import Topology
from sim.topology.plan.model import ServerSpec

SYNCED: Final = "SecretSynced"
SYNC_ERROR: Final = "SecretSyncedError"
CONFIG_ERROR: Final = "CreateContainerConfigError"
"""Why the kubelet does not start a container whose Secret is missing."""

_USER_VARIABLES: Final = {
    "DB_PASSWORD": "DB_USERNAME",
    "RABBITMQ_PASSWORD": "RABBITMQ_USER",
    "REDIS_PASSWORD": "REDIS_USERNAME",
    "AWS_SECRET_ACCESS_KEY": "AWS_ACCESS_KEY_ID",
}
"""User names are synced with their passwords, because a rotation may change both."""


class RemoteRef(NamedTuple):
    path: str
    property: str


@dataclass(frozen=True, slots=True)
class ExternalSecret:
    """``data``: key of the Secret, which is a variable of the pod → where the store has its value."""

    name: str
    namespace: str
    refresh_s: float
    data: Mapping[str, RemoteRef]


def external_secret(topology: Topology, pod: ServerSpec) -> ExternalSecret:
    """The ExternalSecret with all credentials in the environment of a service's or the gateway's pod."""
    documented = topology.security.external_secrets
    if documented is None:
        raise BadInput("The topology has no security.externalSecrets.", next_step="add it, with a refreshInterval")
    refs = {
        text: RemoteRef(entry.path, name)
        for entry in entries(topology)
        for name, text in entry.properties.items()
        if text.startswith("${")
    }
    data = {variable: refs[value] for variable, value in pod.environment.items() if value in refs}
    users = {user: RemoteRef(data[key].path, "username") for key, user in _USER_VARIABLES.items() if key in data}
    return ExternalSecret(f"{pod.app}-secret", pod.namespace, documented.refresh_s, data | users)


class SecretSync:
    """One ExternalSecret's controller.

    ``secret`` is the Secret, None until the first sync; ``reason`` and ``message`` are those of the Ready condition.
    """

    def __init__(self, external: ExternalSecret, log_in: Callable[[], SecretsSession]) -> None:
        self.external = external
        self.secret: Mapping[str, Any] | None = None
        self.reason = self.message = ""
        self._log_in = log_in
        self._synced_s = 0.0

    def reconcile(self, now_s: float) -> None:
        """Read the store if the Secret is missing or due. A failure keeps the Secret, and the next call retries."""
        if self.secret is not None and now_s < self._synced_s + self.external.refresh_s:
            return
        try:
            values = self._read()
        except (Refused, Unreachable) as error:
            self.reason, self.message = SYNC_ERROR, error.evidence or error.what
            return
        self.secret, self._synced_s = self._manifest(values), now_s
        self.reason, self.message = SYNCED, ""

    def variables(self) -> Mapping[str, str]:
        """The environment that a pod gets from the Secret. Raises Refused while there is none: the pod has to wait."""
        if self.secret is None:
            raise Refused(f'secret "{self.external.name}" not found', CONFIG_ERROR, evidence=self.message)
        return {key: base64.b64decode(value).decode() for key, value in self.secret["data"].items()}

    def _read(self) -> Mapping[str, str]:
        session, data = self._log_in(), self.external.data
        found = {path: session.read(path) for path in sorted({ref.path for ref in data.values()})}
        for path, name in data.values():
            if name not in found[path]:
                raise Refused(f"{path} has no property {name}.", "404")
        return {key: found[path][name] for key, (path, name) in data.items()}

    def _manifest(self, values: Mapping[str, str]) -> Mapping[str, Any]:
        """``creationPolicy: Owner`` makes the ExternalSecret the Secret's owner."""
        name = self.external.name
        owner = {"apiVersion": "external-secrets.io/v1", "kind": "ExternalSecret", "name": name, "controller": True}
        return {
            "apiVersion": "v1",
            "kind": "Secret",
            "type": "Opaque",
            "metadata": {"name": name, "namespace": self.external.namespace, "ownerReferences": [owner]},
            "data": {key: base64.b64encode(value.encode()).decode() for key, value in values.items()},
        }
