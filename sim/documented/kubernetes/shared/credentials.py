"""Finds the plan's secrets in a shared cluster: in the servers' environments, and in what ExternalSecrets have made."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from sim.cluster.api import KubernetesApi
from sim.cluster.operators.kinds import EXTERNAL_SECRETS
from sim.cluster.operators.objects import secret_values
from sim.cluster.pods.view import PodView
from sim.cluster.resources import SECRETS, Object, name_of, namespace_of
from sim.documented.servers.vault.entries import vault_places
from sim.errors import Refused, RigError, SimError
from sim.manifests.discover.embedded import secrets_inside
from sim.manifests.discover.secret_names import may_be_secret
from sim.support.redaction import GATE
from sim.topology.model import Topology
from sim.topology.plan.model import PLACEHOLDER, Plan, ServerSpec

_AT_ONCE = 8
_LONG = 12
_FIELD = re.compile(r"\{\{ *\.(\w+) *\}\}")


class _Found(dict[str, str]):
    def __missing__(self, name: str) -> str:
        raise RigError(
            f"The secret {name} was not found in this cluster.",
            evidence="no server's environment has it, and no Secret that an ExternalSecret makes",
        )


class PodSecrets:
    """The values in the Secrets of the pods whose logs are read, for the report to redact."""

    def __init__(self, api: KubernetesApi, plan: Plan) -> None:
        self.values: dict[str, str] = {}
        self._api = api
        self._public = repr(plan)
        self._read: set[tuple[str, str]] = set()

    def read(self, pod: Object) -> str:
        """Why one of its Secrets cannot be read; empty if all were."""
        namespace = namespace_of(pod)
        spec = pod["spec"]
        if any("csi" in volume for volume in spec.get("volumes", ())):
            return "a CSI volume may hold secrets that are in no Secret"
        for name, is_optional in _secrets_named(spec):
            if (namespace, name) in self._read:
                continue
            try:
                secret = self._api.get(SECRETS, namespace, name)
            except SimError as error:
                return f"{error.what} {error.evidence}"
            if secret is None and not is_optional:
                return f"the Secret {name} does not exist any more"
            for key, text in secret_values(secret).items():
                # Replacing every "true", or a database's name, would ruin the report.
                is_whole = may_be_secret(key, text) or (len(text) >= _LONG and text not in self._public)
                for value in (*([text.strip()] if is_whole else ()), *secrets_inside(text, is_secret=True)):
                    self.values[f"{namespace}/{name}/{key} {len(self.values)}"] = value
            self._read.add((namespace, name))
            GATE.learn(self.values.values())
        return ""


def _secrets_named(part: object) -> Iterator[tuple[str, bool]]:
    """Yields the Secrets that are named in variables and volumes, each with whether it is optional."""
    for key, value in part.items() if isinstance(part, dict) else enumerate(part) if isinstance(part, list) else ():
        if key in {"secretKeyRef", "secretRef", "secret"}:
            yield value.get("secretName") or value["name"], bool(value.get("optional"))
        else:
            yield from _secrets_named(value)


def find_secrets(view: PodView, plan: Plan, topology: Topology) -> Mapping[str, str]:
    """Asking for one that was not found raises RigError, so only the scenarios that need it are unknown."""

    def of_server(server: ServerSpec) -> dict[str, str]:
        named = {name: found[1] for name, text in server.environment.items() if (found := PLACEHOLDER.fullmatch(text))}
        with suppress(SimError):
            variables = view.variables(server.name) if named else {}
            return {secret: variables[name] for name, secret in named.items() if name in variables}
        return {}

    found = _Found(_of_external_secrets(view, plan, topology))
    with ThreadPoolExecutor(_AT_ONCE) as pool:
        for some in pool.map(of_server, plan.servers):
            found.update(some)
    return found


def _of_external_secrets(view: PodView, plan: Plan, topology: Topology) -> Iterator[tuple[str, str]]:
    names = {(place.path, place.name): name for name, place in vault_places(topology, plan.secret_names).items()}
    for namespace in view.pods.namespaces:
        with suppress(Refused):  # the cluster has no such kind
            for external in view.api.items(EXTERNAL_SECRETS, namespace):
                target = external["spec"].get("target", {})
                values = secret_values(view.api.get(SECRETS, namespace, target.get("name", name_of(external))))
                values |= filled_in(target.get("template", {}).get("data", {}), values)
                for entry in external["spec"].get("data", ()):
                    name = names.get((entry["remoteRef"]["key"], entry["remoteRef"].get("property")))
                    if name and entry["secretKey"] in values:
                        yield name, values[entry["secretKey"]]


def filled_in(templates: Mapping[str, str], values: Mapping[str, str]) -> dict[str, str]:
    """What each ``{{ .KEY }}`` has become, as the password in a server's configuration file."""
    found: dict[str, str] = {}
    for name, template in templates.items():
        parts = _FIELD.split(template)
        if match := re.fullmatch("([^\n]+?)".join(map(re.escape, parts[::2])), values.get(name, "")):
            found.update(zip(parts[1::2], match.groups(), strict=True))
    return found
