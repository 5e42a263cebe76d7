"""Settings for deployments of ``release_chart``, each release in a namespace of its own."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

CHART = Path(__file__).with_name("release_chart")


def deployment(name: str, releases: Mapping[str, Mapping[str, object]]) -> str:
    """Each release has its values. Those that are called as keys of a release are such."""
    lines = []
    for namespace, given in releases.items():
        own = {key: value for key, value in given.items() if key in {"flags", "helm_version"}}
        values = ", ".join(f"{key} = {json.dumps(value)}" for key, value in given.items() if key not in own)
        lines += [f"[[deployments.{name}.releases]]", f'chart = "{CHART}"', 'name = "orders"']
        lines += [f'namespace = "{namespace}"', f"set = {{{values}}}"]
        lines += [f"{key} = {json.dumps(value)}" for key, value in own.items()]
    return "\n".join(lines) + "\n"


def journey_in(namespace: str) -> str:
    write = f'{{url = "http://web.{namespace}:8080/orders", body = "{{id}}"}}'
    return f'[[journeys]]\nname = "{namespace}"\nwrite = {write}\n'
