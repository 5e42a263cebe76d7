"""The key that encrypts backups and signs their manifests."""

from __future__ import annotations

import hmac
import os
from contextlib import suppress
from dataclasses import dataclass, field
from hashlib import sha256
from pathlib import Path
from secrets import token_bytes, token_hex

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from sim.errors import BadInput

_KEY_BYTES = 32
_NONCE_BYTES = 12


class DamagedError(Exception):
    """What was read is not what was written: altered, truncated, or under another name or key."""


@dataclass(frozen=True, slots=True)
class BackupKey:
    secret: bytes = field(repr=False)

    @property
    def name(self) -> str:
        """A fingerprint that identifies the key without revealing it."""
        return sha256(b"name of a backup key" + self.secret).hexdigest()[:12]

    def encrypt(self, content: bytes, label: str) -> bytes:
        """AES-256-GCM with ``label`` as associated data, so that parts cannot be swapped."""
        nonce = token_bytes(_NONCE_BYTES)
        return nonce + AESGCM(self.secret).encrypt(nonce, content, label.encode())

    def decrypt(self, encrypted: bytes, label: str) -> bytes:
        """Raises DamagedError."""
        nonce, rest = encrypted[:_NONCE_BYTES], encrypted[_NONCE_BYTES:]
        try:
            return AESGCM(self.secret).decrypt(nonce, rest, label.encode())
        except (InvalidTag, ValueError) as error:
            raise DamagedError(label) from error

    def sign(self, content: bytes) -> str:
        return hmac.new(sha256(b"signs manifests" + self.secret).digest(), content, sha256).hexdigest()


def new_key() -> BackupKey:
    return BackupKey(token_bytes(_KEY_BYTES))


def read_key(path: Path) -> BackupKey:
    """Raises BadInput for a file without a key: 64 hexadecimal digits."""
    try:
        secret = bytes.fromhex(path.read_text("ascii").strip())
    except (OSError, ValueError) as error:
        raise BadInput(f"{path} holds no key for backups.", evidence=str(error)) from error
    if len(secret) != _KEY_BYTES:
        raise BadInput(f"{path} holds no key for backups: {2 * _KEY_BYTES} hexadecimal digits.")
    return BackupKey(secret)


def own_key(path: Path) -> BackupKey:
    """The key at ``path``; generated when there is none, readable only by its owner."""
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
        draft = path.with_name(f".{path.name}.{token_hex(4)}")
        descriptor = os.open(draft, os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o600)
        with os.fdopen(descriptor, "w") as file:
            file.write(f"{new_key().secret.hex()}\n")
        # Unlike a rename, a hard link never replaces a key that another process has created in the meantime.
        with suppress(FileExistsError):
            path.hardlink_to(draft)
        draft.unlink()
    return read_key(path)
