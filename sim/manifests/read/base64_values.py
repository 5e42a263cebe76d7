"""The values that the API server decodes from base64: a Secret's ``data`` and a ConfigMap's ``binaryData``."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.plain import mapping

_FIELD_OF_KIND = {"Secret": "data", "ConfigMap": "binaryData"}
_BASE64 = re.compile(r"[A-Za-z0-9+/]*={0,2}")


def base64_values(object_id: ObjectId, data: Mapping[str, Plain]) -> Iterator[tuple[tuple[str, str], Plain]]:
    """Yields each such value of the object, after its path."""
    field = _FIELD_OF_KIND.get(object_id.kind)
    if field and not object_id.group:
        for key, value in mapping(data.get(field)).items():
            yield (field, key), value


def is_base64(text: str) -> bool:
    """Whether Go decodes it: the standard alphabet, with padding. It ignores line breaks, but no other space."""
    joined = text.replace("\r", "").replace("\n", "")
    return len(joined) % 4 == 0 and bool(_BASE64.fullmatch(joined))
