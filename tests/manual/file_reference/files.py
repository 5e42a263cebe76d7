"""The pages and JSON Schemas of the files that users write."""

from __future__ import annotations

import json

from tests.manual.file_reference.key_schemas import Schema
from tests.manual.file_reference.settings import accepted_page, accepted_schema, project_page, project_schema
from tests.manual.file_reference.topology_page import topology_page
from tests.manual.file_reference.topology_schema import topology_schema

TOPOLOGY, PROJECT, ACCEPTED = (f"{name}.schema.json" for name in ("topology", "sim-toml", "sim-accepted"))
_DRAFT = "http://json-schema.org/draft-07/schema#"  # the newest that both editor plugins fully support
_YAML = ("yaml-language-server, such as VS Code's YAML extension", "# yaml-language-server: $schema=")
_TOML = ("Taplo, such as VS Code's Even Better TOML", "#:schema ")


def reference_files() -> dict[str, str]:
    """File name → content."""
    return {
        "topology-fields.md": topology_page(_editor(TOPOLOGY, *_YAML)),
        "sim-toml.md": project_page(_editor(PROJECT, *_TOML)),
        "sim-accepted.md": accepted_page(_editor(ACCEPTED, *_YAML)),
        TOPOLOGY: _json("sim topology", topology_schema()),
        PROJECT: _json("sim project settings", project_schema()),
        ACCEPTED: _json("Findings accepted for sim verify and sim run", accepted_schema()),
    }


def _editor(schema: str, plugin: str, directive: str) -> str:
    return f"""\
## In your editor
The [JSON Schema]({schema}) gives you completion, these descriptions, and errors for unknown keys and wrong types.
Run `sim render fields schemas` in the folder of your file, and again after you upgrade sim. In an editor with
{plugin}, make this the first line of the file:

```text
{directive}./schemas/{schema}
```
"""


def _json(title: str, schema: Schema) -> str:
    return json.dumps({"$schema": _DRAFT, "title": title, **_single_types(schema)}, indent=1, ensure_ascii=False) + "\n"


def _single_types(schema: Schema) -> Schema:
    """``"type": ["string"]`` → ``"type": "string"``, which editors show as it is."""
    found = {key: _single_types(value) if isinstance(value, dict) else value for key, value in schema.items()}
    types = found.get("type")
    return {**found, "type": types[0]} if isinstance(types, list) and len(types) == 1 else found
