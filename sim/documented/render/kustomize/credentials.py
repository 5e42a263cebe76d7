"""ExternalSecrets (section 10): names of credentials, never their values.

The vault has the layout of :mod:`sim.documented.servers.vault.entries`: an entry for each login, and one for the
servers' own.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from sim.cluster.builders import Object, kubernetes_object
from sim.documented.servers.alertmanager.plan import format_hours
from sim.documented.servers.vault.entries import vault_places
from sim.topology.model import Topology
from sim.topology.plan.model import PLACEHOLDER, FileSpec

_STORE = "vault-backend"
_REFRESH_S = 3600.0


def external_secret(
    topology: Topology,
    name: str,
    keys: Mapping[str, str],
    *,
    namespace: str | None = None,
    template: Mapping[str, str] | None = None,
    merged: bool = False,
) -> Object:
    """A Secret of that name. ``keys`` maps its keys to the names of the plan's secrets.

    ``template`` is rendered from them, and replaces them unless ``merged``.
    """
    documented = topology.security.external_secrets
    places = vault_places(topology, keys.values())
    target: Object = {"name": name, "creationPolicy": "Owner"}
    if template:
        target["template"] = {"mergePolicy": "Merge" if merged else "Replace", "data": dict(template)}
    return kubernetes_object(
        "ExternalSecret",
        "external-secrets.io/v1",
        name,
        namespace=namespace,
        spec={
            "refreshInterval": format_hours(documented.refresh_s if documented else _REFRESH_S),
            "secretStoreRef": {"name": documented.store if documented else _STORE, "kind": "SecretStore"},
            "target": target,
            "data": [
                {"secretKey": key, "remoteRef": {"key": places[secret].path, "property": places[secret].name}}
                for key, secret in keys.items()
            ],
        },
    )


def files_secret(topology: Topology, name: str, files: Iterable[FileSpec], namespace: str | None = None) -> Object:
    """Configuration files that contain credentials, rendered in the cluster by the External Secrets Operator."""
    texts = {file_key(file): file.content for file in files}
    names = dict.fromkeys(name for text in texts.values() for name in PLACEHOLDER.findall(text))
    filled = {key: PLACEHOLDER.sub(r"{{ .\1 }}", text) for key, text in texts.items()}
    return external_secret(topology, name, {name: name for name in names}, namespace=namespace, template=filled)


def file_key(file: FileSpec) -> str:
    return file.path.rpartition("/")[2]


def has_secret(text: str) -> bool:
    return PLACEHOLDER.search(text) is not None
