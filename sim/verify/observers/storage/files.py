"""Searches what an application's pods have written for the ids of a journey."""

from __future__ import annotations

import os
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from posixpath import dirname

from sim.cluster.inspection.written_files import LAYER, NodeContainer
from sim.errors import RigError
from sim.manifests.discover.model import Workload
from sim.servers.discovered.usage import IdSearch, Location, LocationRole, SearchResult
from sim.verify.cluster.deployed import Deployed
from sim.verify.events.files import DATABASE, DIRECTORY, FILE
from sim.verify.observers.storage.file_kinds import AppFile, FileForm, app_files, is_within, role_of_table
from sim.verify.observers.storage.pod_files import app_containers
from sim.verify.observers.storage.sqlite_copies import opened_copy, rows_of, tables_in

TABLE = "table"
"""Counts rows. Of the other kinds of location a file counts lines, a directory files, and a database only 0 or 1."""
_COMPRESSED_PART = re.compile(r"\.(?:ldb|sst|zap|cfs|fdt)$")


def search_files(platform: Deployed, workload: Workload, search: IdSearch, only_pod: str = "") -> SearchResult:
    """Looks into its containers' writable layers and volumes, on sim's own nodes. Raises SimError."""
    if not platform.cluster.capabilities.controls_nodes:
        return SearchResult()
    clock, reader = platform.recorder.clock, platform.cluster.file_reader()
    ends_s = clock.now_s() + search.timeout_s
    containers = app_containers(platform, workload)
    under = sorted({_fixed_part(location.name) for location in search.only}) or [LAYER]
    searched = [container for container in containers.running if only_pod in {"", container.pod}]
    listings = reader.list_files([container.on_node for container in searched], under, search.timeout_s)
    counter = IdCounter(search, is_late=lambda: clock.now_s() > ends_s)
    files = counter.chosen(file for container in searched for file in app_files(container, listings[container.on_node]))
    contents = reader.read_files(_paths_to_read(files, search.max_bytes), search.max_bytes, ends_s - clock.now_s())
    for file in files:
        counter.add(file, contents.get(file.container.on_node, {}))
    saw_all = containers.are_all and all(listing.is_complete for listing in listings.values())
    is_unchanged = app_containers(platform, workload) == containers
    return SearchResult(counter.counts(), is_complete=saw_all and is_unchanged and counter.is_complete)


def _fixed_part(name: str) -> str:
    return dirname(name.partition("*")[0]) if "*" in name else name


def _needs_reading(file: AppFile) -> bool:
    """An image may copy thousands of program files to a volume. Only their names are searched."""
    return file.file.size_bytes > 0 and not (file.form is FileForm.PLAIN and file.is_program)


def _paths_to_read(files: Iterable[AppFile], max_bytes: int) -> dict[NodeContainer, list[str]]:
    """As many as fit: databases first, then the newest, and transient ones last."""

    def rank(file: AppFile) -> tuple[bool, bool, int]:
        return file.role is LocationRole.TRANSIENT, file.form is FileForm.PLAIN, -file.file.changed_epoch_s

    paths: dict[NodeContainer, list[str]] = defaultdict(list)
    for file in sorted(filter(_needs_reading, files), key=rank):
        if file.file.size_bytes <= max_bytes:
            max_bytes -= file.file.size_bytes
            paths[file.container.on_node].append(file.path)
    return paths


@dataclass(slots=True)
class IdCounter:
    """Adds up the ids in files. With ``search.only`` a file counts for the location that was asked for."""

    search: IdSearch
    is_late: Callable[[], bool]
    is_complete: bool = True
    _entries: dict[Location, dict[object, set[str]]] = field(default_factory=lambda: defaultdict(dict))
    """The ids in each row, line, file or store of a location."""

    def counts(self) -> dict[Location, Counter[str]]:
        counts = {
            location: Counter(found for ids in entries.values() for found in ids)
            for location, entries in self._entries.items()
        }
        return {location: counted for location, counted in counts.items() if counted}

    def chosen(self, files: Iterable[AppFile]) -> list[AppFile]:
        """Those that are searched, each once however many containers have mounted it."""
        wanted: dict[str, AppFile] = {}
        for file in files:
            if not self.search.only or self._asked_for(file):
                wanted.setdefault(file.file.inode, file)
        return list(wanted.values())

    def add(self, file: AppFile, contents: Mapping[str, bytes]) -> None:
        if _needs_reading(file) and file.path not in contents:
            self._note_miss(file)
        if file.form is FileForm.PLAIN:
            self._add_plain_file(file, contents.get(file.path, b""))
        elif file.form is FileForm.STORE:
            self._add_part_of_store(file, contents.get(file.path, b""))
        elif file.path in contents:
            try:
                self._add_rows(file, contents)
            except RigError:
                self._note_miss(file)

    def _note_miss(self, file: AppFile) -> None:
        if self.search.only or file.role is not LocationRole.TRANSIENT:
            self.is_complete = False

    def _asked_for(self, file: AppFile) -> Sequence[Location]:
        """The locations of ``only`` that it is: itself or its tables, or else the nearest directory above it."""
        only = self.search.only
        itself = [location for location in only if location.kind != DIRECTORY and location.name == file.name]
        if itself or file.form is not FileForm.PLAIN:
            return itself
        above = (location for location in only if location.kind == DIRECTORY and is_within(file.path, location.name))
        alike = (
            location
            for location in above
            if (location.role is LocationRole.TRANSIENT) == (file.role is LocationRole.TRANSIENT)
        )
        return sorted(alike, key=lambda location: len(location.name))[-1:]

    def _add_rows(self, file: AppFile, contents: Mapping[str, bytes]) -> None:
        with opened_copy(file.path, contents, self.is_late) as copy:
            tables = [Location(TABLE, file.name, role_of_table(file, table), table) for table in tables_in(copy)]
            for location in tables:
                if not self.search.only or location in self.search.only:
                    self._add_entries(location, file, rows_of(copy, location.table))

    def _add_entries(self, location: Location, file: AppFile, entries: Iterable[bytes]) -> None:
        prefix = self.search.prefix.encode()
        for number, entry in enumerate(entries):
            if prefix in entry:
                self._entries[location][file.file.inode, number] = self.search.ids_in(entry)

    def _add_part_of_store(self, file: AppFile, content: bytes) -> None:
        location = Location(DATABASE, file.name, file.role)
        self._entries[location].setdefault(None, set()).update(self.search.ids_in(content))
        if self.search.only and _COMPRESSED_PART.search(file.path):
            self.is_complete = False

    def _add_plain_file(self, file: AppFile, content: bytes) -> None:
        ids = self.search.ids_in(content)
        location = next(iter(self._asked_for(file)), None) or _location_of(file, content, ids)
        if location.kind == FILE:
            self._add_entries(location, file, content.splitlines())
        elif location.kind == DATABASE:
            self._add_part_of_store(file, content)
        else:
            in_path = self.search.ids_in(os.fsencode(file.path))
            self._entries[location].setdefault(self._entry_of(file), set()).update(ids, in_path)

    def _entry_of(self, file: AppFile) -> object:
        """All files in a directory that is named for an id, such as a repository, are one entry."""
        directories = file.path.split("/")[:-1]
        for depth, name in enumerate(directories, 1):
            if self.search.ids_in(os.fsencode(name)):
                return tuple(directories[:depth])
        return file.file.inode


def _location_of(file: AppFile, content: bytes, ids: set[str]) -> Location:
    if len(ids) <= 1:
        return Location(DIRECTORY, file.directory, file.role)
    return Location(DATABASE if b"\0" in content else FILE, file.name, file.role)
