"""Secrets whose values are not in the repository: SOPS, sealed, or placeholders. Their keys are known."""

from __future__ import annotations

import base64
import secrets
from dataclasses import replace

from sim.manifests.read.documents import parse_objects
from sim.manifests.read.manifest_set import Beyond, Manifest, ManifestSet, in_cluster
from sim.manifests.read.objects import GENERATED, generated_keys
from sim.manifests.read.placeholders import PLACEHOLDER
from sim.support.generated import generated
from sim.support.marked_yaml import Plain, plain_yaml
from sim.support.plain import at, mapping

_CIPHERTEXT = "ENC["
_IN_BASE64 = base64.b64encode(b"ENC[AES25").decode()
PARSED_BY_API_SERVER = {".dockerconfigjson": '{"auths":{}}', ".dockercfg": "{}"}
"""The values for the keys that cannot have a password."""


def generated_password() -> str:
    """One for all keys: a client and its server then agree, in whichever Secrets they have it.

    Frameworks want 32 characters for a signing key, and MySQL takes no more for a user's name.
    """
    return generated("password", lambda: f"g{secrets.token_hex(16)[1:]}")


def with_generated_values(found: ManifestSet) -> ManifestSet:
    """Changes the objects' data. A Secret's annotation lists the keys whose values are generated."""
    read = [manifest for manifest in found.read if not manifest.id.kind.startswith(_CIPHERTEXT)]
    written = {in_cluster(manifest.id) for manifest in read}
    for sealed in [manifest for manifest in read if manifest.id.kind == "SealedSecret"]:
        read += (manifest for manifest in _secrets_of(sealed) if in_cluster(manifest.id) not in written)
    for plain in read:
        if isinstance(plain.data.get("sops"), dict):
            del plain.data["sops"]
        if plain.id.kind == "Secret" and not plain.id.group:
            _generate(plain.data)
    guessed = {manifest.id: () for manifest in read if any(generated_keys(manifest.data))}
    return replace(found, read=read, around=found.around | Beyond(guessed=guessed))


def _secrets_of(sealed: Manifest) -> list[Manifest]:
    template = mapping(at(sealed.data, "spec", "template"))
    keys = [*mapping(at(sealed.data, "spec", "encryptedData")), *mapping(template.get("data"))]
    metadata: Plain = {"name": sealed.id.name, **({"namespace": sealed.id.namespace} if sealed.id.namespace else {})}
    secret: Plain = {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": metadata,
        "type": template.get("type") or "Opaque",
    }
    made = parse_objects(plain_yaml({**mapping(secret), "stringData": dict.fromkeys(keys, _CIPHERTEXT)})).objects
    return [replace(sealed, id=manifest.id, data=manifest.data, top=manifest.top) for manifest in made]


def _generate(secret: dict[str, Plain]) -> None:
    generated = []
    for field in ("data", "stringData"):
        values = secret.get(field)
        for key, value in values.items() if isinstance(values, dict) else ():
            if isinstance(values, dict) and isinstance(value, str) and is_unknown_value(value):
                text = PARSED_BY_API_SERVER.get(key, generated_password())
                values[key] = base64.b64encode(text.encode()).decode() if field == "data" else text
                generated.append(key)
    if generated and isinstance(metadata := secret["metadata"], dict):
        metadata["annotations"] = {**mapping(metadata.get("annotations")), GENERATED: ",".join(generated)}


def is_unknown_value(value: str) -> bool:
    """Whether it is encrypted, or a variable that gets its value when it is deployed."""
    placeholder = PLACEHOLDER.fullmatch(value.strip())
    return value.startswith((_CIPHERTEXT, _IN_BASE64)) or bool(placeholder and placeholder[1])
