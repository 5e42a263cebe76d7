"""A stand-in for the External Secrets Operator. Every SecretStore that is named is the one of ``secret_store``.

Beside the real operator it only supplies those SecretStores that nobody has made.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress

from sim.cluster.agent_context import AgentContext
from sim.cluster.api import KubernetesApi
from sim.cluster.controller import Controller
from sim.cluster.operators import secret_store
from sim.cluster.operators.kinds import EXTERNAL_SECRETS, STAND_IN
from sim.cluster.operators.objects import secret, secret_values
from sim.cluster.operators.reconciling import Reconciled, Reconciler
from sim.cluster.resources import SECRETS, Object, Resource, name_of, namespace_of
from sim.errors import BadInput, Refused

_ACTION = re.compile(r"\{\{\s*(?:\.(?P<key>\w+)|`(?P<raw>[^`]*)`)\s*\}\}|\{\{")
SECRET_STORES = Resource(EXTERNAL_SECRETS.api_version, "secretstores", "SecretStore")
_Entries = Mapping[str, Mapping[str, str]]
_WHOLE_ENTRY = "value"
"""The property that is read where a reference names none."""
_EMPTY_PULL_SECRETS = {
    "kubernetes.io/dockerconfigjson": (".dockerconfigjson", '{"auths": {}}'),
    "kubernetes.io/dockercfg": (".dockercfg", "{}"),
}


def external_secrets_controller(context: AgentContext) -> Controller:
    reconciler = Reconciler(context.api, context.cache)
    secrets = context.cache.store(SECRETS)

    def read(key: str, properties: set[str]) -> Mapping[str, str]:
        cached = secret_values(secrets.get(secret_store.NAMESPACE, secret_store.entry_name(key)))
        return cached if properties <= set(cached) else secret_store.stored_secrets(context.api, key, properties)

    def entries_of(external: Object) -> _Entries:
        references = _references(external).values()
        properties: dict[str, set[str]] = {}
        for key, name in references:
            properties.setdefault(key, set()).add(name)
        return {key: read(key, names) for key, names in properties.items()}

    def outcome_of(external: Object) -> Reconciled:
        return Reconciled([target_secret(external, entries_of(external))], ready=True, message="The Secret is synced")

    def reconcile() -> None:
        reconciler.reconcile(EXTERNAL_SECRETS, outcome_of)
        externals = context.cache.store(EXTERNAL_SECRETS).objects()
        if externals and not reconciler.objects(EXTERNAL_SECRETS):
            _supply_stores(context.api, externals, entries_of)

    return Controller("external secrets", reconcile, [context.cache.store(EXTERNAL_SECRETS), secrets], gather_s=0.2)


def _supply_stores(api: KubernetesApi, externals: Sequence[Object], entries_of: Callable[[Object], _Entries]) -> None:
    """Creates the missing stores, with the operator's provider ``fake``, which has its entries in the object."""
    stores: dict[tuple[str, str], dict[str, Mapping[str, str]]] = {}
    for external in externals:
        named = external["spec"].get("secretStoreRef", {})
        if named.get("name") and named.get("kind", SECRET_STORES.kind) == SECRET_STORES.kind:
            stores.setdefault((namespace_of(external), named["name"]), {}).update(entries_of(external))
    for (namespace, name), entries in stores.items():
        there = api.get(SECRET_STORES, namespace, name)
        if there is None or STAND_IN in there["metadata"].get("annotations", {}):
            data = [
                {"key": key, "value": json.dumps(values, sort_keys=True)} for key, values in sorted(entries.items())
            ]
            metadata = {"name": name, "namespace": namespace, "annotations": {STAND_IN: "the vault"}}
            with suppress(Refused):  # its namespace is being deleted
                api.apply(SECRET_STORES, {"metadata": metadata, "spec": {"provider": {"fake": {"data": data}}}})


def target_secret(external: Object, entries: Mapping[str, Mapping[str, str]]) -> Object:
    """Returns an ExternalSecret's Secret.

    ``entries``: the store's key → property → value. Raises BadInput for a template that it cannot render.
    """
    target = external["spec"].get("target", {})
    template = target.get("template", {})
    values = {name: entries[key][property_] for name, (key, property_) in _references(external).items()}
    rendered = {name: _render_template(name, text, values) for name, text in template.get("data", {}).items()}
    kept = values if not rendered or template.get("mergePolicy") == "Merge" else {}
    kind = template.get("type", "Opaque")
    return secret(target.get("name", name_of(external)), _valid_for(kind, kept | rendered), kind=kind)


def _valid_for(kind: str, values: Mapping[str, str]) -> dict[str, str]:
    """The values, with an empty configuration where the API server requires JSON and a made-up text is none."""
    if kind not in _EMPTY_PULL_SECRETS:
        return dict(values)
    key, empty = _EMPTY_PULL_SECRETS[kind]
    with suppress(ValueError):
        if isinstance(json.loads(values.get(key, "")), dict):
            return dict(values)
    return {**values, key: empty}


def generated_secrets(externals: Sequence[Object]) -> list[Object | None]:
    """Returns their Secrets, without a store.

    Those that name the same property share its value. None for one that cannot be rendered.
    """
    entries: dict[str, dict[str, str]] = {}

    def generated(external: Object) -> Object | None:
        try:
            for key, name in _references(external).values():
                entries[key] = secret_store.generated_values([name]) | entries.get(key, {})
            return target_secret(external, entries)
        except (BadInput, LookupError, TypeError, AttributeError):  # no API server has checked its form
            return None

    return list(map(generated, externals))


def _references(external: Object) -> dict[str, tuple[str, str]]:
    """A key of the Secret → the store's key and property."""
    return {
        entry["secretKey"]: (entry["remoteRef"]["key"], entry["remoteRef"].get("property", _WHOLE_ENTRY))
        for entry in external["spec"].get("data", ())
    }


def _render_template(name: str, template: str, values: Mapping[str, str]) -> str:
    def value_of(action: re.Match[str]) -> str:
        if action["raw"] is not None:
            return action["raw"]
        if action["key"] is None:
            raise BadInput(f"The template of {name} has an action other than {{{{ .KEY }}}} and a raw string.")
        if action["key"] not in values:
            raise BadInput(f"The template of {name} names {action['key']}, which is not a secretKey of spec.data.")
        return values[action["key"]]

    return _ACTION.sub(value_of, template)
