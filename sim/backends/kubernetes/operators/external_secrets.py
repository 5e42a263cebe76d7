"""A stand-in for the External Secrets Operator. Every SecretStore that is named is the one of ``secret_store``."""

from __future__ import annotations

import re
from collections.abc import Mapping

from sim.backends.kubernetes.agent_context import AgentContext
from sim.backends.kubernetes.controller import Controller
from sim.backends.kubernetes.operators import secret_store
from sim.backends.kubernetes.operators.kinds import EXTERNAL_SECRETS
from sim.backends.kubernetes.operators.objects import secret, secret_values
from sim.backends.kubernetes.operators.reconciling import Outcome, Reconciler
from sim.backends.kubernetes.resources import SECRETS, Object, name_of
from sim.errors import BadInput

_ACTION = re.compile(r"\{\{\s*(?:\.(?P<key>\w+)|`(?P<raw>[^`]*)`)\s*\}\}|\{\{")
_WHOLE_ENTRY = "value"
"""The property that is read where a reference names none."""


def external_secrets_controller(context: AgentContext) -> Controller:
    reconciler, secrets = Reconciler(context.api, context.cache), context.cache.store(SECRETS)

    def read(key: str, properties: set[str]) -> Mapping[str, str]:
        cached = secret_values(secrets.get(secret_store.NAMESPACE, secret_store.entry_name(key)))
        return cached if properties <= set(cached) else secret_store.stored_secrets(context.api, key, properties)

    def outcome_of(external: Object) -> Outcome:
        references = _references(external).values()
        entries = {key: read(key, {name for of, name in references if of == key}) for key in dict(references)}
        return Outcome([target_secret(external, entries)], ready=True, message="The Secret is synced")

    return Controller(
        "external secrets",
        lambda: reconciler.reconcile(EXTERNAL_SECRETS, outcome_of),
        [context.cache.store(EXTERNAL_SECRETS), secrets],
        gather_s=0.2,
    )


def target_secret(external: Object, entries: Mapping[str, Mapping[str, str]]) -> Object:
    """``entries``: the store's key → property → value. Raises BadInput for a template that it cannot render."""
    target = external["spec"].get("target", {})
    template = target.get("template", {})
    values = {name: entries[key][property_] for name, (key, property_) in _references(external).items()}
    rendered = {name: _rendered(name, text, values) for name, text in template.get("data", {}).items()}
    kept = values if not rendered or template.get("mergePolicy") == "Merge" else {}
    return secret(target.get("name", name_of(external)), kept | rendered, kind=template.get("type", "Opaque"))


def _references(external: Object) -> dict[str, tuple[str, str]]:
    """A key of the Secret → the store's key and property."""
    return {
        each["secretKey"]: (each["remoteRef"]["key"], each["remoteRef"].get("property", _WHOLE_ENTRY))
        for each in external["spec"].get("data", ())
    }


def _rendered(name: str, template: str, values: Mapping[str, str]) -> str:
    def value_of(action: re.Match[str]) -> str:
        if action["raw"] is not None:
            return action["raw"]
        if action["key"] is None:
            raise BadInput(f"The template of {name} has an action other than {{{{ .KEY }}}} and a raw string.")
        if action["key"] not in values:
            raise BadInput(f"The template of {name} names {action['key']}, which is no secretKey of spec.data.")
        return values[action["key"]]

    return _ACTION.sub(value_of, template)
