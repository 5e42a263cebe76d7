"""Writes the table of the fields of Kubernetes' own kinds: ``python -m tests.kubernetes_fields``.

The official Python client is generated from Kubernetes' OpenAPI schema, and its major version is Kubernetes' minor.
Importing its models takes seconds, so sim reads this table instead.
"""

from __future__ import annotations

import inspect
import json
import re
from collections.abc import Iterator
from importlib.metadata import version

from kubernetes import client

from sim.manifests.audit.schema import TABLE_FILE

_COLLECTION = re.compile(r"resource_path='/apis?/((?:[\w.]+/)?v\d+(?:beta\d+)?)/(?:namespaces/\{namespace\}/)?\w+'")
_VERSION_PREFIX = re.compile(r"[A-Za-z]*?V\d+(?:beta\d+)?")
_NOT_CHECKED = frozenset({"V1JSONSchemaProps"})
"""A CRD's schema is large, and written by a generator."""


def _kinds() -> Iterator[tuple[str, str]]:
    """Yields the apiVersion and kind of all that can be created, with its model. Alpha versions change too often."""
    for api in (getattr(client, name) for name in sorted(dir(client)) if name.endswith("Api")):
        for name in re.findall(r"_(create_\w+)_serialize", " ".join(dir(api))):
            if collection := _COLLECTION.search(inspect.getsource(getattr(api, f"_{name}_serialize"))):
                model = inspect.signature(getattr(api, name)).parameters["body"].annotation.__name__
                yield f"{collection[1]} {_VERSION_PREFIX.sub('', model, count=1)}", model


def _fields(model_name: str) -> dict[str, str]:
    """Each field, with the model of its value or its entries. Empty for a scalar, a free-form map and a status."""
    model = getattr(client, model_name)
    fields = {}
    for attribute, field in model.attribute_map.items():
        inner = model.openapi_types[attribute].removeprefix("List[").removesuffix("]")
        is_checked = _VERSION_PREFIX.match(inner) and inner not in _NOT_CHECKED and field != "status"
        fields[field] = inner if is_checked else ""
    return fields


def table_text() -> str:
    kinds = dict(sorted(_kinds()))
    types: dict[str, dict[str, str]] = {}
    waiting = list(kinds.values())
    while waiting:
        if (name := waiting.pop()) and name not in types:
            types[name] = _fields(name)
            waiting += types[name].values()
    client_version = version("kubernetes")
    heading = {
        "origin": f"Kubernetes' OpenAPI schema, through its Python client {client_version}. "
        "Copyright The Kubernetes Authors, Apache License 2.0.",
        "version": f"1.{client_version.partition('.')[0]}",
    }
    parts = [_lines(heading), f'"kinds":{{\n{_lines(kinds)}\n}}', f'"types":{{\n{_lines(types)}\n}}']
    return "{\n" + ",\n".join(parts) + "\n}\n"


def _lines(entries: dict) -> str:
    return ",\n".join(f'"{key}":{json.dumps(entries[key], separators=(",", ":"))}' for key in sorted(entries))


if __name__ == "__main__":
    TABLE_FILE.write_text(table_text(), encoding="utf-8")
