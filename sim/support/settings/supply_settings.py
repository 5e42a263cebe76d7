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
from sim.support.settings.supply_entries import (
    OBJECT_KEY,
    AnswerSettings,
    SourceSettings,
    parse_answers,
    parse_sources,
    project_path,
    project_paths,
    quoted_values,
)
from sim.support.settings.toml_lines import KeyPath

_Operator = Literal["cert-manager", "prometheus-operator"]
OPTIONAL_OPERATORS: tuple[str, ...] = get_args(_Operator)
_SERVER_NAME = re.compile(r"[\w.-]{1,253}", re.ASCII)
_Version = Annotated[str, Meta(pattern=r"^[0-9]{1,3}(\.[0-9]{1,3}){0,2}$")]
_Port = Annotated[int, Meta(ge=1, le=65535)]
_FileInPod = Annotated[str, Meta(pattern=r"^(/[^/:]+)+$")]
_Values = dict[Annotated[str, Meta(pattern=OBJECT_KEY)], str]
_OF_A_KIND = ("kind", "version", "load", "user", "password", "database")
_OF_A_CONTAINER = ("command", "env", "files", "volumes", "container_port")
_OF_ANY_SERVER = ("port", "tls", "ca_file")
_FURTHER_KEYS = {**dict.fromkeys(("compose", "image", "build"), _OF_A_CONTAINER), "answers": ("har",), "har": ()}
"""By the key that says what runs for a host, the others that go with it."""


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
            convert=project_path,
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
            "Whether its clients begin with TLS, which Traefik then ends in front of a container. Default: as their"
            " URLs and variables say.",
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
    database: Annotated[str, Key(Text, '"orders"', "The database, virtual host, bucket or topic of that account.")] = ""
    compose: Annotated[
        str,
        Key(
            Text,
            '"keycloak"',
            "In place of a `kind`: the Compose service that runs for it, with those that it names or depends on, except"
            " your applications and one-off tasks. Its files are copied, and its volumes begin empty. One that is"
            " privileged, or takes the engine's socket, a device, a namespace of the host or a path outside the"
            " project, is exit 2.",
        ),
    ] = ""
    image: Annotated[
        str,
        Key(Text, '"opensearchproject/opensearch:2"', "Or any image. It is pulled only with `--pull`, as yours are."),
    ] = ""
    build: Annotated[Path | None, Key(Text, '"mocks/erp"', "Or a folder with a Dockerfile.", parse=project_path)] = None
    command: Annotated[tuple[str, ...], Key(list[str], '["start-dev"]', "Replaces the image's `CMD`.")] = ()
    env: Annotated[
        Mapping[str, str], Key(_Values, '{MODE = "test"}', "Variables, beside those of Compose.", parse=quoted_values)
    ] = field(default_factory=dict, repr=False)
    files: Annotated[
        Mapping[str, Path],
        Key(
            dict[_FileInPod, Text],
            '{"/import" = "dev/realms"}',
            "Files or folders to copy into it, at most 900 KiB.",
            convert=project_paths,
        ),
    ] = field(default_factory=dict)
    volumes: Annotated[tuple[str, ...], Key(list[_FileInPod], '["/data"]', "Folders that outlast its pod.")] = ()
    container_port: Annotated[
        int, Key(_Port, "8080", "The port on which it listens. Default: Compose's first, or else its clients'.")
    ] = 0
    answers: Annotated[
        tuple[AnswerSettings, ...] | None,
        Key(
            list[AnswerSettings],
            '[{path = "/status", body = "OK"}]',
            "In place of a server: canned answers over HTTP/1.1, at most 900 KiB when gzipped. The first that"
            " matches is sent, or else 501.",
            parse=parse_answers,
        ),
    ] = None
    har: Annotated[
        Path | None,
        Key(
            Text,
            '"mocks/api.har"',
            "A recording, for the other requests: the answer to the same query, or else the first for that path. The"
            " headers of its requests never reach the cluster.",
            parse=project_path,
        ),
    ] = None

    @property
    def has_answers(self) -> bool:
        return self.answers is not None or self.har is not None

    @property
    def is_described(self) -> bool:
        """Whether the entry says what runs. Otherwise that is a server of a kind that sim knows."""
        return bool(self.compose or self.image or self.build) or self.has_answers


class SupplySettings(Confidential, frozen=True):
    """The files are named, not read: only ``sim verify`` needs them."""

    folder: Path | None = None
    """That of the settings, if they have this table."""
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
    sources: Annotated[
        Mapping[str, SourceSettings],
        Key(
            dict[str, SourceSettings],
            '{web-env = {compose = "web"}}',
            "Where their other values come from, by the same names.",
            parse=parse_sources,
        ),
    ] = {}
    env_file: Annotated[
        Path | None,
        Key(
            Text,
            '".env.test"',
            "A file with values for all other such keys, by the name of the key or of the variable that reads it.",
            parse=project_path,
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
    compose_files: Annotated[
        tuple[Path, ...],
        Key(
            list[Text],
            '["docker/dev.yaml"]',
            "Default: the one in this folder, or in the repository's root.",
            convert=_paths,
        ),
    ] = ()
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

    def env_files(self) -> list[Path]:
        return [file for file in (self.env_file, *(source.env_file for source in self.sources.values())) if file]

    def files(self) -> list[Path]:
        """All files and folders that the table names."""
        named: list[Path | None] = [*self.env_files(), *self.compose_files]
        for source in self.sources.values():
            named += source.files.values()
        for server in self.servers.values():
            named += (server.load, server.har, server.build, *server.files.values())
            named += (answer.file for answer in server.answers or ())
        return [path for path in named if path]


def parse_supply(given: object, where: KeyPath) -> SupplySettings:
    """Raises BadInput."""
    return SupplySettings(folder=where.file.parent.resolve(), **read_fields(SupplySettings, given, where))


def _operators(given: object, where: KeyPath) -> tuple[str, ...]:
    if not isinstance(given, list) or not is_valid(given, list[_Operator]):
        raise where.error(f"cannot be {given!r}", f"a list with {' or '.join(OPTIONAL_OPERATORS)}")
    return tuple(given)


def _values_by_object(given: object, where: KeyPath) -> dict[str, dict[str, str]]:
    return {name: quoted_values(entry, where.at(name)) for name, entry in where.table(given).items()}


def _servers(given: object, where: KeyPath) -> dict[str, ServerSettings]:
    servers = {}
    for name, entry in where.table(given).items():
        place = where.at(name)
        fields = read_fields(ServerSettings, entry, place)
        if not _SERVER_NAME.fullmatch(name):
            raise place.error("is neither a host name nor a variable", '[supply.servers."db.example.com"]')
        _require_one_way(entry, place)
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


def _require_one_way(entry: Mapping[str, object], where: KeyPath) -> None:
    """A key that would have no effect is a mistake."""
    way = next((key for key in _FURTHER_KEYS if key in entry), "")
    allowed = {way, *_OF_ANY_SERVER, *_FURTHER_KEYS.get(way, _OF_A_KIND)}
    for key in entry:
        if key not in allowed and way:
            raise where.at(key).error(f"does not go with {way}", "keep one of them")
        if key not in allowed:
            raise where.at(key).error("is for a container", "add compose, image or build")


def _paths(given: list[str], where: KeyPath) -> tuple[Path, ...]:
    return tuple(project_path(path, where) for path in given)
