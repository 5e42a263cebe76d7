"""An incident as its file describes it: sim's own, and those of the project."""

from __future__ import annotations

import tomllib
from collections.abc import Mapping
from pathlib import Path
from string import Template
from typing import Annotated

import msgspec

from sim.errors import BadInput
from sim.support.decoding import UndecodableError, decode_text
from sim.support.settings.project import find_project
from sim.support.settings.toml_parsing import parse_toml

FOLDER = "incidents"
_Texts = Annotated[tuple[str, ...], msgspec.Meta(min_length=1)]


class Script(msgspec.Struct, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """``strike`` and ``repair`` are lines for a shell, in which variables such as ``$SERVER`` are set."""

    cause: str
    hints: tuple[str, ...] = ()
    strike: _Texts
    repair: _Texts


class Incident(Script, frozen=True, kw_only=True):
    title: str
    alerts: tuple[str, ...] = ()
    """Those of the documented platform, of which at least one pages."""
    server: _Texts
    """The kinds of server that it may strike."""
    min_pods: Annotated[int, msgspec.Meta(ge=1)] = 1
    service: str = ""
    """The service of the documented platform whose pod or server it strikes. Then it fits no other stack."""
    environment: str = ""
    """The only one of the documented platform in which it works."""
    on_manifests: Script | None = None
    """It replaces the script on a stack of manifests, where a kubelet would restart what was killed."""

    def for_manifests(self) -> Incident:
        script = msgspec.structs.asdict(self.on_manifests) if self.on_manifests else {}
        return msgspec.structs.replace(self, **script)

    @property
    def variables(self) -> set[str]:
        return {name for line in (*self.strike, *self.repair) for name in Template(line).get_identifiers()}


def known_incidents() -> Mapping[str, Incident]:
    """By the name of their file. The project's replace sim's of the same name. Raises BadInput."""
    settings = find_project().file
    folders = Path(__file__).with_name(FOLDER), (settings.parent if settings else Path()) / FOLDER
    return {file.stem: read_incident(file) for folder in folders for file in sorted(folder.glob("[!.]*.toml"))}


def read_incident(file: Path) -> Incident:
    try:
        return msgspec.convert(parse_toml(decode_text(file.read_bytes()), file), Incident)
    except (OSError, UndecodableError, tomllib.TOMLDecodeError, msgspec.ValidationError) as error:
        raise BadInput(f"{file} is no valid incident: {error}.", next_step="sim docs on-call") from error
