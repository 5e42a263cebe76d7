"""What an application's files are, by their paths and first bytes: databases, uploads, or nothing to keep. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from posixpath import basename, dirname, join, splitext

from sim.cluster.inspection.written_files import Listing, WrittenFile
from sim.servers.discovered.container import Mount
from sim.servers.discovered.usage import LocationRole
from sim.verify.observers.storage.pod_files import AppContainer

_SQLITE_HEADER = b"SQLite format 3\0"
_STORE_HEADER = re.compile(
    rb"(?s).{16}\xed\xda\x0c\xed"  # bolt
    rb"|.{16}\xde\xc0\xef\xbe"  # LMDB
    rb"|.{8}DUCK|H:2,"  # DuckDB, H2
    rb"|[\xcd-\xcf]\x9a\x57\x13"  # GDBM
    rb"|.{12}(?:\x61\x15\x06|\x62\x31\x05)\x00"  # Berkeley DB
)
_STORE_MARKER = re.compile(
    r"(.*)/(?:MANIFEST-\d{6}"  # LevelDB, RocksDB, Pebble
    r"|KEYREGISTRY"  # Badger
    r"|wal/\d{8}"  # Prometheus
    r"|segments_\w+|index_meta\.json)"  # Lucene, Bleve
)
_PART_OF_SQLITE = re.compile(r"(.*)-(?:wal|shm|journal)")
_TRANSIENT_WORD = re.compile(
    r"(?:py)?cache[ds]?|logs?|te?mp|scratch|sess(?:ions?)?|pids?|locks?|sockets?|(?:celery)?beat|multiproc|hsperfdata"
)
_DERIVED_WORD = re.compile(r"indexers?|thumbs|thumbnails?|compiled")
_RUNTIME_WORD = re.compile(r"(?:te?mp|cache|work)dir|run(?:time)?|sock|shm|ephemeral|buffers?|work")
_DATA_WORD = re.compile(r"(?:app|user)?data(?:dir|base)?|db|storage|store|state|persist(?:ence|ent)?")
_QUEUE_WORDS = frozenset({"queue", "queues", "spool"})
_TRANSIENT_PATH = re.compile(
    r"^(?:/var)?/run/|^/var/lib/(?:apt|dpkg|rpm|nginx|apache2|php|systemd)/|^/var/spool/(?:nginx|cron)/"
    r"|/(?:\.npm|\.pki|\.mozilla|\.m2|node_modules|(?:site|dist)-packages|work/Catalina|framework/views)/"
    r"|\.(?:log(?:[.-][\w.-]+)?|pid|lock|lck|sock|tmp|temp|part|swp|py[co])$|/nohup\.out$"
)
_PROGRAM_FILE = re.compile(r"\.(?:php|[cm]?js|s?css|map|py[co]?|rb|so|jar|class|[mp]o|woff2?|ttf|eot|svg)$")
_UPLOADS = re.compile(r"(?i)(?:\w+[_-])?(?:uploads?|attachments|media|documents|repositories|avatars|blobs|lfs)")
_VARYING = re.compile(r"\d{4}|^\d+$|^(?=.*\d)(?:[0-9a-f]{7,}|[0-9A-Za-z]{16,})(?:\.|$)|.\.git$")
"""An id, a date, a hash, or a repository's name."""
_SHARD = re.compile(r"(?!db$)\w{1,2}")
"""A directory for the files whose hashes begin alike."""


class FileForm(Enum):
    SQLITE = auto()
    STORE = auto()
    """The file, or one of the files, of a database whose entries sim cannot count."""
    PLAIN = auto()


@dataclass(frozen=True, slots=True)
class AppFile:
    """``database``: the path of the file or the directory that is its database; empty for a plain file."""

    container: AppContainer
    file: WrittenFile
    volume: Mount | None
    form: FileForm
    database: str

    @property
    def path(self) -> str:
        return self.file.path

    @property
    def name(self) -> str:
        """Its path or its database's, with ``*`` for each part that varies."""
        path = self.database or self.path
        return join(self.file.mount_point, *map(_without_variation, self._parts(path))).rstrip("/") or "/"

    @property
    def directory(self) -> str:
        """The directory of uploads or the store that it is in; otherwise its own, up to the first part that varies."""
        directory = self.file.mount_point
        is_in_store = self.database not in {"", self.path}
        for part in self._parts(self.database if is_in_store else dirname(self.path)):
            is_shard = not self.database and _SHARD.fullmatch(part)
            if is_shard or _VARYING.search(part) or _UPLOADS.fullmatch(basename(directory)):
                break
            directory = join(directory, part)
        return directory

    @property
    def is_upload(self) -> bool:
        return bool(_UPLOADS.fullmatch(basename(self.directory)))

    @property
    def is_program(self) -> bool:
        return not self.is_upload and bool(_PROGRAM_FILE.search(self.path))

    @property
    def role(self) -> LocationRole:
        """TRANSIENT for a log, a cache, a session, a temporary file, and what can be derived from other data."""
        path = self.database or self.path
        # The name of an upload is its sender's choice.
        words = _words(dirname(path) if self.is_upload else path)
        if self.volume and not self.volume.persistent:
            words += _words(self.volume.volume)
        is_transient = any(_TRANSIENT_WORD.fullmatch(word) or _DERIVED_WORD.fullmatch(word) for word in words)
        if is_transient or _TRANSIENT_PATH.search(path):
            return LocationRole.TRANSIENT
        if _QUEUE_WORDS.isdisjoint(words):
            return LocationRole.STORED
        # The bytes of a finished job stay in a store's files.
        return LocationRole.TRANSIENT if self.form is FileForm.STORE else LocationRole.QUEUED

    def _parts(self, path: str) -> list[str]:
        """Those below its mount point."""
        is_below = is_within(path, self.file.mount_point)
        return [part for part in path.removeprefix(self.file.mount_point).split("/") if part] if is_below else []


def app_files(container: AppContainer, listing: Listing) -> Iterator[AppFile]:
    """Its files, without the logs that belong to a SQLite database."""
    sqlite = {file.path for file in listing.files if file.head.startswith(_SQLITE_HEADER)}
    stores = sorted({marker[1] for file in listing.files if (marker := _STORE_MARKER.fullmatch(file.path))} - {""})
    volumes = {mount_point: container.volume_at(mount_point, listing) for mount_point in listing.sources}
    for file in listing.files:
        part = _PART_OF_SQLITE.fullmatch(file.path)
        if file.path in sqlite:
            yield AppFile(container, file, volumes[file.mount_point], FileForm.SQLITE, file.path)
        elif not (part and part[1] in sqlite):
            store = _store_of(file, stores)
            yield AppFile(
                container, file, volumes[file.mount_point], FileForm.STORE if store else FileForm.PLAIN, store
            )


def role_of_table(file: AppFile, table: str) -> LocationRole:
    words = _words(table)
    if file.role is LocationRole.TRANSIENT or any(map(_TRANSIENT_WORD.fullmatch, words)):
        return LocationRole.TRANSIENT
    return file.role if _QUEUE_WORDS.isdisjoint(words) else LocationRole.QUEUED


def is_transient_name(name: str) -> bool:
    """Whether a path, a volume or a setting is named for what nobody needs to keep."""
    patterns = (_TRANSIENT_WORD, _DERIVED_WORD, _RUNTIME_WORD)
    return any(any(map(pattern.fullmatch, _words(name))) for pattern in patterns) or bool(_TRANSIENT_PATH.search(name))


def names_data(name: str) -> bool:
    """Whether a directory, a volume or a setting is named for what its application stores."""
    return any(_DATA_WORD.fullmatch(word) or _UPLOADS.fullmatch(word) for word in _words(name))


def is_within(path: str, directory: str) -> bool:
    return f"{path}/".startswith(f"{directory.rstrip('/')}/")


def _store_of(file: WrittenFile, directories: Sequence[str]) -> str:
    directory = next((directory for directory in directories if is_within(file.path, directory)), "")
    return directory or (file.path if _STORE_HEADER.match(file.head) else "")


def _words(name: str) -> list[str]:
    return re.findall(r"[a-z]+", name.lower())


def _without_variation(part: str) -> str:
    if not _VARYING.search(part):
        return part
    extension = splitext(part)[1]
    return "*" if _VARYING.search(extension) else f"*{extension}"
