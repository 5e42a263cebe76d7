"""A stand-in for the vault: each entry is a Secret of the namespace ``secret-store``, with a key for each property.

A property is generated when it is first asked for. Whoever writes one before, or changes it later, decides its value.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping

from sim.cluster.api import KubernetesApi
from sim.cluster.operators.kinds import STAND_IN
from sim.cluster.operators.objects import secret, secret_values
from sim.cluster.resources import NAMESPACES, SECRETS, Object
from sim.errors import BadInput
from sim.stacks.saved.secrets import generate
from sim.topology.plan.model import LOOPBACK

NAMESPACE = "secret-store"
_NOWHERE = f"{LOOPBACK}:9"
_FORMS = {
    "_URL": f"http://{_NOWHERE}/{{}}",
    "_SMARTHOST": _NOWHERE,
    "_EMAIL": "{}@example.invalid",
    "_FROM": "{}@example.invalid",
}
"""By the end of a property's name. Alertmanager starts only with well-formed addresses; these lead nowhere."""


def entry_name(key: str) -> str:
    """Names an entry: ``shop/Database`` → ``shop-database``. Raises BadInput for a key without a letter or digit."""
    name = re.sub(r"[^a-z0-9]+", "-", key.lower()).strip("-")
    if not name:
        raise BadInput(f"The key {key!r} cannot name an entry of the store: it has no letter or digit.")
    return name


def generated_values(properties: Iterable[str]) -> dict[str, str]:
    values = {}
    for name, value in generate(properties).items():
        forms = (form for ending, form in _FORMS.items() if name.upper().endswith(ending))
        values[name] = next(forms, "{}").format(value)
    return values


def stored_secrets(
    api: KubernetesApi, key: str, properties: Iterable[str] = (), initial: Mapping[str, str] | None = None
) -> dict[str, str]:
    """All properties of an entry, after adding those of ``properties`` that it lacks: from ``initial``, or generated.

    Raises Refused when somebody else wrote the entry at the same moment.
    """
    name = entry_name(key)
    entry = api.get(SECRETS, NAMESPACE, name)
    values = secret_values(entry)
    missing = generated_values(set(properties) - set(values))
    missing |= {name: value for name, value in (initial or {}).items() if name in missing}
    if missing and entry is None:
        create_entry(api, secret(name, missing))
    elif missing and entry is not None:
        unchanged = {"resourceVersion": entry["metadata"]["resourceVersion"]}
        api.patch(SECRETS, NAMESPACE, name, {"metadata": unchanged, "data": secret(name, missing)["data"]})
    return values | missing


def create_entry(api: KubernetesApi, entry: Object) -> None:
    api.apply(NAMESPACES, {"metadata": {"name": NAMESPACE, "annotations": {STAND_IN: "the vault"}}})
    api.create(SECRETS, {**entry, "metadata": {**entry["metadata"], "namespace": NAMESPACE}})
