"""Where backups are kept: a private bucket, or a folder on this machine."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Protocol

from sim.errors import Refused, RigError
from sim.servers.protocol import ObjectStore
from sim.support.whole_files import replace_file, sync_to_disk

_ABSENT = frozenset({"NoSuchKey", "NoSuchBucket"})


class BackupLocation(Protocol):
    """Small files by name, such as ``20261221T041500Z-3fa1/orders-service-mysql/dump/00000``."""

    @property
    def name(self) -> str:
        """For messages."""
        ...

    def write(self, key: str, content: bytes) -> None: ...
    def read(self, key: str) -> bytes | None:
        """None when there is no such file."""
        ...

    def keys(self, prefix: str = "") -> tuple[str, ...]: ...
    def remove(self, prefix: str) -> None: ...


class BucketPlace:
    """``prefix`` keeps one user's backups apart from others in the same bucket."""

    def __init__(self, store: ObjectStore, bucket: str, prefix: str = "") -> None:
        self._store = store
        self._bucket = bucket
        self._prefix = prefix

    @property
    def name(self) -> str:
        return f"bucket {self._bucket} of {self._store.name}"

    def write(self, key: str, content: bytes) -> None:
        answer = self._store.put(self._bucket, self._prefix + key, content)
        if not answer.accepted:
            raise Refused(f"{self._store.name} did not store a backup ({answer.code}).", answer.code, evidence=key)

    def read(self, key: str) -> bytes | None:
        answer = self._store.get(self._bucket, self._prefix + key)
        if answer.accepted:
            return answer.body
        if answer.code in _ABSENT:
            return None
        raise Refused(f"{self._store.name} did not return a backup ({answer.code}).", answer.code, evidence=key)

    def keys(self, prefix: str = "") -> tuple[str, ...]:
        if self._bucket not in self._store.buckets():
            return ()
        return tuple(k.removeprefix(self._prefix) for k in self._store.keys(self._bucket, self._prefix + prefix))

    def remove(self, prefix: str) -> None:
        self._store.clear(self._bucket, self._prefix + prefix)


class FolderPlace:
    """Only its owner can read what is written here."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    @property
    def name(self) -> str:
        return str(self._folder)

    def write(self, key: str, content: bytes) -> None:
        target = self._folder / key
        with self._explained():
            target.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
            replace_file(target, content, 0o600, durable=True)
            # After a power failure, a manifest must not be there without the parts that it lists.
            for folder in Path(key).parents:
                sync_to_disk(self._folder / folder)

    def read(self, key: str) -> bytes | None:
        with self._explained():
            target = self._folder / key
            return target.read_bytes() if target.is_file() else None

    def keys(self, prefix: str = "") -> tuple[str, ...]:
        with self._explained():
            found = (str(path.relative_to(self._folder)) for path in self._folder.rglob("[!.]*") if path.is_file())
            return tuple(sorted(key for key in found if key.startswith(prefix)))

    def remove(self, prefix: str) -> None:
        with self._explained():
            for path in sorted(self._folder.rglob("*"), reverse=True):
                if str(path.relative_to(self._folder)).startswith(prefix.rstrip("/")):
                    path.rmdir() if path.is_dir() else path.unlink()

    @contextmanager
    def _explained(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            raise RigError(
                f"{self._folder} cannot be used for backups.",
                evidence=str(error),
                next_step="another folder, or free some disk space",
            ) from error
