"""The table ``supply`` of the project's settings. No message quotes a value that may be a password.

The table of servers is in a layer above, so whoever needs their ``kinds`` passes them in.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Annotated, Literal, get_args

from msgspec import Meta

from sim.errors import BadInput
from sim.support.settings.keys import (
    Confidential,
    Key,
    Text,
    is_valid,
    keys_of,
    read_fields,
)
from sim.support.settings.toml_lines import KeyPath

_Operator = Literal["cert-manager", "prometheus-operator"]
OPTIONAL_OPERATORS: tuple[str, ...] = get_args(_Operator)
_OBJECT_KEY = r"^[-._a-zA-Z0-9]{1,253}$"
_SERVER_NAME = re.compile(r"[\w.-]{1,253}", re.ASCII)
_Version = Annotated[str, Meta(pattern=r"^[0-9]{1,3}(\.[0-9]{1,3}){0,2}$")]
_Port = Annotated[int, Meta(ge=1, le=65535)]
_FileInPod = Annotated[str, Meta(pattern=r"^(/[^/:]+)+$")]
_Values = dict[Annotated[str, Meta(pattern=_OBJECT_KEY)], str]


@dataclass(frozen=True, slots=True, kw_only=True)
class ServerSettings:
    """``place`` is the entry's file and line."""

    place: str = field(default="", compare=False)
    kind: Annotated[str, Key(str, '"mariadb"', "Default: sim's guess.", parse=_kind)] = ""
    kind_error: str = field(default="", compare=False, repr=False)
    """What to say if sim does not supply that kind; empty if the entry names none."""
    version: Annotated[str, Key(_Version, '"11.4"', "The version in the tag of its official image.")] = ""
    load: Annotated[
        Path | None,
        Key(
            Text,
            '"db/schema.sql"',
            "A file of SQL, plain or gzipped, that is run in each of the applications' databases before they start.",
            convert=_path,
        ),
    ] = None
    port: Annotated[
        int, Key(_Port, "3307", "A port on which it is reached, beside those in the manifests and its usual one.")
    ] = 0
    tls: Annotated[
        bool | None,
        Key(
            bool,
            "true",
            "Whether the clients of a Redis or RabbitMQ connect with TLS. Default: as their variables say.",
        ),
    ] = None
    ca_file: Annotated[
        str,
        Key(
            _FileInPod,
            '"/etc/ssl/provider.pem"',
            "The file in which its clients have your provider's authority. sim mounts its own there.",
        ),
    ] = ""
    user: Annotated[
        str, Key(Text, '"shop"', "An account to create, beside those that sim has found in the manifests.")
    ] = ""
    password: Annotated[str, Key(str, '"only-for-tests"', "The password of that account.", parse=_password)] = field(
        default="", repr=False
    )
    database: Annotated[str, Key(Text, '"orders"', "The database or virtual host of that account.")] = ""


class SupplySettings(Confidential, frozen=True):
    """The files are named, not read: only ``sim verify`` needs them."""

    values: Annotated[
        Mapping[str, Mapping[str, str]],
        Key(
            dict[str, _Values],
            '{payments = {API_URL = "http://payments-mock.shop"}}',
            "The values of Secrets and ConfigMaps whose content is not in the manifests, by name or"
            ' `"NAMESPACE/NAME"`.',
            parse=_values_by_object,
        ),
    ] = {}
    env_file: Annotated[
        Path | None,
        Key(
            Text,
            '".env.test"',
            "A file with values for all other such keys, by the name of the key or of the variable that reads it.",
            parse=_path,
        ),
    ] = None
    servers: Annotated[
        Mapping[str, ServerSettings],
        Key(
            dict[str, ServerSettings],
            '{DB_HOST = {kind = "mariadb"}}',
            "The servers outside the cluster, each by its host name or by a variable that has its address.",
            parse=_servers,
        ),
    ] = {}
    operators: Annotated[
        tuple[str, ...],
        Key(
            list[_Operator],
            '["cert-manager"]',
            f"Operators to compile although no workload needs them: {', '.join(OPTIONAL_OPERATORS)}.",
            parse=_operators,
        ),
    ] = ()

    def require_kinds(self, kinds: Sequence[str]) -> None:
        """Raises BadInput for a server of any other."""
        for server in self.servers.values():
            if server.kind_error and server.kind not in kinds:
                raise BadInput(server.kind_error, next_step=", ".join(kinds))

    def files(self) -> list[Path]:
        """All that these settings name. They need not exist."""
        named = [self.env_file, *(server.load for server in self.servers.values())]
        return [file for file in named if file]


def parse_supply(given: object, where: KeyPath) -> SupplySettings:
    """Raises BadInput."""
    return SupplySettings(**read_fields(SupplySettings, given, where))


def _operators(given: object, where: KeyPath) -> tuple[str, ...]:
    if not isinstance(given, list) or not is_valid(given, list[_Operator]):
        raise where.error(f"cannot be {given!r}", f"a list with {' or '.join(OPTIONAL_OPERATORS)}")
    return tuple(given)


def _values_by_object(given: object, where: KeyPath) -> dict[str, dict[str, str]]:
    return {name: _values(entry, where.at(name)) for name, entry in where.table(given).items()}


def _values(given: object, where: KeyPath) -> dict[str, str]:
    values = where.table(given)
    for key, value in values.items():
        if not re.fullmatch(_OBJECT_KEY, key):
            raise where.at(key).error("is not a valid key of a Secret", "letters, digits, -, _ and . only")
        if not isinstance(value, str):
            raise where.at(key).error("is not a string", "put the value in quotes, and a key with dots too")
    return values


def _servers(given: object, where: KeyPath) -> dict[str, ServerSettings]:
    servers = {}
    for name, entry in where.table(given).items():
        place = where.at(name)
        fields = read_fields(ServerSettings, entry, place)
        if not _SERVER_NAME.fullmatch(name):
            raise place.error("is neither a host name nor a variable", '[supply.servers."db.example.com"]')
        if "kind" in entry:
            fields["kind_error"] = place.at("kind").error(f"cannot be {entry['kind']!r}").what
        servers[name] = ServerSettings(place=place.place, **fields)
    return servers


def _kind(given: object, _where: KeyPath) -> str:
    """Accepts any value: ``require_kinds`` rejects a wrong one."""
    return str(given)


def _password(given: object, where: KeyPath) -> str:
    if not is_valid(given, str):
        raise where.error("is not a string", f"password = {keys_of(ServerSettings)['password'].example}")
    return str(given)


def _path(given: object, where: KeyPath) -> Path:
    """Only a file of the project: the settings may be those of a repository that the user has just cloned."""
    if not isinstance(given, str) or not given.strip() or "\0" in given:
        raise where.error("is not a file's name")
    folder = where.file.parent.resolve()
    if not (folder / given).resolve().is_relative_to(folder):
        raise where.error(f"is outside of {folder}", "copy the file there")
    return folder / given
