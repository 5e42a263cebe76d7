"""Reads the services of Compose files. Variables come from ``.env`` beside the first file, never from this shell."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from io import StringIO
from pathlib import Path

from dotenv import dotenv_values

from sim.errors import BadInput
from sim.manifests.compose.merging import Service, merged_service, with_paths_from
from sim.manifests.compose.mounts import mounts_of, powers_of
from sim.manifests.compose.part import HowItRuns, PlatformPart, Variable
from sim.manifests.discover.recognition import recognize
from sim.manifests.read.values import entries, mapping
from sim.servers.discovered.container import Container, Value
from sim.support.marked_yaml import MarkedDocument, Plain, read_marked_documents
from sim.support.plain import texts
from sim.support.problems import refuse
from sim.support.settings.image_build import Build
from sim.support.settings.syncs import Sync
from sim.topology.extending import merged
from sim.topology.load import topology_text

FILE_NAMES = ("compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml")
_SERVICES = re.compile(r"^(?:services|include)\s*:", re.MULTILINE)
_INTERPOLATION = re.compile(r"\$(?:\$|(\w+)|\{(\w+)(?:(:?[-?+])((?:[^{}]|\{[^{}]*\})*))?\})")
_LOCAL_URL = re.compile(r"(?:https?://)?(?:localhost|127\.0\.0\.1|0\.0\.0\.0)(?::([0-9]{1,5}))?(/[!#-&(-{}~]*)?")
_EXPOSE = re.compile(r"^\s*EXPOSE\s+(.*)", re.MULTILINE | re.IGNORECASE)
_NAME_AND_COLON = re.compile(r"^(\w+):[ \t]", re.MULTILINE)
"""Compose accepts ``NAME: value`` in an env file, too."""
_MEMORY = re.compile(r"([0-9]{1,12}(?:\.[0-9]+)?)\s*([kmg]?)b?", re.IGNORECASE)
_NOT_TAKEN = (
    "volumes",
    "configs",
    "secrets",
    "network_mode",
    "user",
    "working_dir",
    "cap_add",
    "privileged",
    "ulimits",
    "sysctls",
    "shm_size",
    "tmpfs",
)
_MOST_VALUES = 200_000
_CHANGE_HOW_IT_RUNS = ("volumes_from", "cap_add", "sysctls", "extra_hosts")

EnvFiles = Callable[[Path], Mapping[str, str | None] | None]
"""Returns the variables to take for an env file; None if it is not to be read."""


def compose_file(path: Path) -> Path | None:
    """The Compose file that ``path`` is, or that it holds under a usual name."""
    if path.is_dir():
        return next((path / name for name in FILE_NAMES if (path / name).is_file()), None)
    return path if path.is_file() and _SERVICES.search(topology_text(path)) else None


def compose_files(path: Path) -> list[Path]:
    """Lists the files as ``docker compose`` finds them: in a folder, also the file that overrides the usual one."""
    file = compose_file(path)
    overrides = (
        (file.with_name(f"{file.stem}.override{suffix}") for suffix in (".yaml", ".yml"))
        if file and file != path
        else ()
    )
    return [file, *[override for override in overrides if override.is_file()][:1]] if file else []


def read_compose(
    files: Sequence[Path], above: tuple[Path, ...] = (), *, to_run_with: EnvFiles | None = None
) -> list[PlatformPart]:
    """Later files override earlier ones. Those ``above`` include them. Raises BadInput for a file that is not YAML.

    For a draft, a value that may be secret stays as it is written. With ``to_run_with``, all are as Compose has them.
    """
    found: dict[str, Service] = {}
    declared: Plain = {}
    sources: dict[str, str] = {}
    included: list[PlatformPart] = []
    for file in files:
        document = _document(file)
        included += _included_parts(file, document, above, to_run_with)
        whole = mapping(_with_merge_keys(document.data))
        own = mapping(whole.get("services"))
        for name in own:
            found[name] = merged_service(found.get(name, {}), _whole_service(name, file, own))
        declared = merged(declared, {key: whole[key] for key in ("configs", "secrets") if key in whole})
        sources = {name: f"{file.name}:{document.position(('services', name)).key.line}" for name in own} | sources
    reader = _Reader(files[0].absolute().parent, mapping(declared), to_run_with)
    inner = {part.name for part in included}
    found = {
        name: service for name, service in found.items() if name not in inner or {"image", "build"} & service.keys()
    }
    for name in (name for name, service in found.items() if not {"image", "build"} & service.keys()):
        raise BadInput(
            f"{sources[name]}: {name} has neither an image nor a build.",
            next_step="if this file overrides another, name that one before it",
        )
    awaited = {
        name
        for service in found.values()
        for name, how in mapping(service.get("depends_on")).items()
        if mapping(how).get("condition") == "service_completed_successfully"
    }
    parts = [
        *(part for part in included if part.name not in found),
        *(reader.part(name, service, sources[name]) for name, service in found.items()),
    ]
    return [replace(part, runs_once=part.runs_once or part.name in awaited) for part in parts]


def _included_parts(
    file: Path, document: MarkedDocument, above: tuple[Path, ...], to_run_with: EnvFiles | None
) -> Iterator[PlatformPart]:
    """Yields the parts of the included files. Each is a project of its own, with its own folder and ``.env``."""
    for entry in entries(mapping(document.data).get("include")):
        given = mapping(entry).get("path", entry)
        files = [file.parent / str(name) for name in entries(given) or [given]]
        if any(included.resolve() in {file.resolve(), *above} for included in files):
            raise BadInput(f"{file}: it includes itself.", next_step="remove the cycle from 'include'")
        if missing := next((file for file in files if not file.is_file()), None):
            raise BadInput(
                f"{file}: it includes {missing}, which does not exist.", next_step="name each file as a PATH"
            )
        yield from read_compose(files, (*above, file.resolve()), to_run_with=to_run_with)


def _whole_service(name: str, file: Path, services: Mapping[str, Plain], above: tuple[str, ...] = ()) -> Service:
    """One of the ``services`` of the file, with all that it ``extends``. Those ``above`` extend it."""
    own = _with_mappings(mapping(services[name]))
    extends = own.pop("extends", None)
    if not extends:
        return own
    itself = f"{file.resolve()}#{name}"
    if itself in above:
        raise BadInput(f"{file}: {name} extends itself.", next_step="remove the cycle from 'extends'")
    base_name = str(mapping(extends).get("service", extends))
    base_file = file.parent / str(mapping(extends).get("file", file.name))
    if base_file != file:
        whole = _with_merge_keys(_document(base_file).data) if base_file.is_file() else {}
        services = mapping(mapping(whole).get("services"))
    if base_name not in services:
        raise BadInput(
            f"{file}: {name} extends {base_name} of {base_file}, which does not exist.", next_step="correct 'extends'"
        )
    base = _whole_service(base_name, base_file, services, (*above, itself))
    if base_file.parent != file.parent:
        base = with_paths_from(base_file.absolute().parent, base)
    return merged_service(base, own)


def _document(file: Path) -> MarkedDocument:
    text = topology_text(file)
    document = next(read_marked_documents(text, max_values=_MOST_VALUES, extended=True), MarkedDocument())
    if document.problems:
        refuse(str(file), text, document.problems)
    return document


def _with_merge_keys(data: Plain) -> Plain:
    if not isinstance(data, dict):
        return data
    own = {key: _with_merge_keys(value) for key, value in data.items() if key != "<<"}
    bases = data.get("<<", [])
    for base in bases if isinstance(bases, list) else [bases]:
        own = {**mapping(_with_merge_keys(base)), **own}
    return own


def _with_mappings(service: Mapping[str, Plain]) -> Service:
    """Short forms that Compose merges by name, as mappings. A variable without a value takes it from ``.env``."""
    found = {**service, "environment": _pairs(service.get("environment"))}
    if isinstance(service.get("depends_on"), list):
        found["depends_on"] = {str(name): {} for name in entries(service["depends_on"])}
    if build := service.get("build"):
        found["build"] = {**(mapping(build) or {"context": build}), "args": _pairs(mapping(build).get("args"))}
    return found


def _pairs(given: Plain) -> dict[str, Plain]:
    pairs: dict[str, Plain] = dict(mapping(given))
    for name, equals, value in (str(entry).partition("=") for entry in entries(given)):
        pairs[name] = value if equals else None
    return {name: f"${{{name}}}" if value is None else value for name, value in pairs.items()}


class _Reader:
    """Turns Compose services into parts. ``folder`` is the project's: relative paths and ``.env`` are there."""

    def __init__(self, folder: Path, declared: Mapping[str, Plain], to_run_with: EnvFiles | None) -> None:
        self._folder = folder
        self._declared = declared
        self._is_for_a_draft = to_run_with is None
        self._read_env = to_run_with or _env_file
        self._dotenv = self._read_env(folder / ".env") or {}

    def part(self, name: str, service: Mapping[str, Plain], source: str) -> PlatformPart:
        image = self._text(service.get("image"))
        build = self._build(mapping(service.get("build")))
        variables = self._variables(service)
        command = self._words(service.get("entrypoint"))
        args = self._words(service.get("command"))
        readiness, probed = self._readiness(mapping(service.get("healthcheck")))
        mounted = next((path for path in _mounted_paths(service) if path in str(readiness.get("command"))), "")
        ports = tuple(dict.fromkeys((*probed, *self._ports(service), *_exposed_ports(build))))
        container = Container(name, image, dict.fromkeys(ports, ""))
        # A folder that is built is the team's own program, whichever port it has.
        server = recognize(container, name=name) if image and not build else None
        networks = map(mapping, mapping(service.get("networks")).values())
        hosts = (
            service.get("container_name"),
            *(alias for network in networks for alias in entries(network.get("aliases"))),
        )
        limits = mapping(mapping(mapping(service.get("deploy")).get("resources")).get("limits"))
        part = PlatformPart(
            name=name,
            source=source,
            image=image,
            build=build,
            command=command,
            args=args,
            variables=variables,
            ports=ports,
            hosts=tuple(filter(None, map(self._text, hosts))),
            depends_on=(
                *mapping(service.get("depends_on")),
                *(str(link).split(":")[0] for link in entries(service.get("links"))),
            ),
            readiness=({"tcpPort": ports[0]} if ports else {}) if mounted else readiness,
            guesses=(f"its health check was skipped, because it needs {mounted} from a volume",) if mounted else (),
            profiles=() if self._is_active(service) else tuple(map(str, entries(service["profiles"]))),
            memory_bytes=_bytes(self._text(limits.get("memory") or service.get("mem_limit"))),
            not_taken=tuple(self._not_taken(service)),
            syncs=tuple(self._syncs(name, service)),
            runs=HowItRuns() if self._is_for_a_draft else self._how_it_runs(service),
        )
        if server is None:
            return part
        values = {key: Value(variable.text) for key, variable in variables.items()}
        return replace(
            part, kind=server.store.section, credentials=server.store.credentials(replace(container, variables=values))
        )

    def _how_it_runs(self, service: Mapping[str, Plain]) -> HowItRuns:
        unread = (path for path in self._env_files(service) if self._read_env(self._folder / path) is None)
        words = self._health_check(mapping(service.get("healthcheck")))
        return HowItRuns(
            mounts=tuple(mounts_of(service, self._declared, self._folder, self._text)),
            published=dict(self._published_ports(service)),
            user=self._text(service.get("user")),
            working_dir=self._text(service.get("working_dir")),
            health_check=words,
            powers=tuple(powers_of(service, self._text)),
            unread=(*filter(service.get, _CHANGE_HOW_IT_RUNS), *unread),
        )

    def _published_ports(self, service: Mapping[str, Plain]) -> Iterator[tuple[int, int]]:
        for entry in entries(service.get("ports")):
            sides = [self._text(mapping(entry).get(side)) for side in ("published", "target")]
            *_, on_host, own = sides if isinstance(entry, dict) else ["", *self._text(entry).split(":")]
            yield from zip(_port_numbers(on_host), _port_numbers(own), strict=False)

    def _syncs(self, name: str, service: Mapping[str, Plain]) -> Iterator[Sync]:
        """Yields the rules of ``develop.watch``. What one of them rebuilds, no other copies."""
        rules = [mapping(rule) for rule in entries(mapping(service.get("develop")).get("watch"))]
        paths = [(self._folder / self._text(rule.get("path"))).resolve() for rule in rules]
        rebuilding = [path for path, rule in zip(paths, rules, strict=True) if rule.get("action") == "rebuild"]
        for path, rule in zip(paths, rules, strict=True):
            actions = str(rule.get("action")).split("+")
            rebuilt = (str(other.relative_to(path)) for other in rebuilding if other.is_relative_to(path))
            include = rule.get("include")
            if actions != ["rebuild"]:
                yield Sync(
                    into=name,
                    path=path,
                    target=self._text(rule.get("target")) if "sync" in actions else "",
                    ignore=(*texts(rule.get("ignore")), *rebuilt),
                    include=(include,) if isinstance(include, str) else tuple(texts(include)),
                    restart="restart" in actions,
                    command=self._words(mapping(rule.get("exec")).get("command")),
                )

    def _not_taken(self, service: Mapping[str, Plain]) -> Iterator[str]:
        """What it has that a topology cannot say, with the names of its files."""
        for key in filter(service.get, _NOT_TAKEN):
            listed = entries(service[key]) if key in {"volumes", "configs", "secrets"} else ()
            names = [str(mapping(entry).get("target") or mapping(entry).get("source") or entry) for entry in listed]
            yield f"{key} ({', '.join(names)})" if names else key
        yield from (f"env_file {path}" for path in self._env_files(service) if not (self._folder / path).is_file())

    def _env_files(self, service: Mapping[str, Plain]) -> list[str]:
        given = service.get("env_file")
        return [path for entry in entries(given) or [given] if (path := self._text(mapping(entry).get("path", entry)))]

    def _is_active(self, service: Mapping[str, Plain]) -> bool:
        own = entries(service.get("profiles"))
        active = (self._dotenv.get("COMPOSE_PROFILES") or "").split(",")
        return not own or "*" in active or any(profile in active for profile in own)

    def _value(self, given: Plain) -> Variable:
        """Reads a value, with Compose's interpolation."""
        unknown, private = False, False

        def value(found: re.Match[str]) -> str:
            nonlocal unknown, private
            name, operator = found[1] or found[2], found[3] or ""
            if name is None:
                return "$"
            known = self._dotenv.get(name)
            is_set = bool(known) if operator.startswith(":") else known is not None
            if operator.endswith("+") or (operator.endswith("-") and not is_set):
                return _INTERPOLATION.sub(value, found[4]) if is_set or operator.endswith("-") else ""
            unknown, private = unknown or not is_set, private or is_set
            return known or ""

        text = _INTERPOLATION.sub(value, str(given).lower() if isinstance(given, bool) else str(given))
        return Variable(None if unknown and self._is_for_a_draft else text, private)

    def _text(self, given: Plain) -> str:
        return "" if given is None or isinstance(given, dict | list) else self._value(given).text or ""

    def _variables(self, service: Mapping[str, Plain]) -> dict[str, Variable]:
        found: dict[str, Variable] = {}
        for path in self._env_files(service):
            in_file = self._read_env(self._folder / path) or {}
            found |= {name: Variable(text, private=True) for name, text in in_file.items()}
        for name, written in mapping(service.get("environment")).items():
            is_unset = written == f"${{{name}}}" and name not in self._dotenv
            if self._is_for_a_draft or not is_unset:
                found[name] = self._value(written)
        return found

    def _words(self, given: Plain) -> tuple[str, ...]:
        """In a draft, what ``.env`` would put in stays as it is written, because it may be a secret."""
        try:
            words = shlex.split(given) if isinstance(given, str) else entries(given)
        except ValueError:
            words = [given]
        if not self._is_for_a_draft:
            return tuple(map(self._text, words))
        values = ((str(word), self._value(word)) for word in words)
        return tuple(written if value.private or value.text is None else value.text for written, value in values)

    def _build(self, build: Mapping[str, Plain]) -> Build | None:
        if not build:
            return None
        values = {name: self._value(value) for name, value in mapping(build.get("args")).items()}
        return Build(
            self._folder / (self._text(build.get("context")) or "."),
            self._text(build.get("dockerfile")) or "Dockerfile",
            {name: value.text for name, value in values.items() if value.text and not value.private},
            self._text(build.get("target")),
        )

    def _ports(self, service: Mapping[str, Plain]) -> Iterator[int]:
        for entry in (*entries(service.get("ports")), *entries(service.get("expose"))):
            own = re.split(r":(?![^{]*\})", str(mapping(entry).get("target", entry)))[-1]
            yield from _port_numbers(self._text(own))

    def _health_check(self, check: Mapping[str, Plain]) -> tuple[str, ...]:
        """Its command; empty without one."""
        test = check.get("test")
        form, *words = self._words(["CMD-SHELL", test] if isinstance(test, str) else test) or ("",)
        if not words or check.get("disable"):
            return ()
        return ("sh", "-c", " ".join(words)) if form == "CMD-SHELL" else tuple(words)

    def _readiness(self, check: Mapping[str, Plain]) -> tuple[dict[str, str | int | list[str]], tuple[int, ...]]:
        """(the topology's readiness, the port that it asks)."""
        command = self._health_check(check)
        line = " ".join(command)
        if re.search(r"\b(curl|wget)\b", line) and (url := _LOCAL_URL.search(line)):
            return {"httpPath": url[2] or "/"}, tuple(_port_numbers(url[1] or "80"))
        return ({"command": list(command)} if command else {}), ()


def _mounted_paths(service: Mapping[str, Plain]) -> Iterator[str]:
    """The places in the container that come from the team's own files."""
    for volume in entries(service.get("volumes")):
        source, target, *_ = (
            (*str(volume).split(":"), "")
            if isinstance(volume, str)
            else (mapping(volume).get("source"), mapping(volume).get("target"))
        )
        if str(source).startswith((".", "/", "~", "$")) and len(str(target or "")) > 1:
            yield str(target)


def _env_file(path: Path) -> Mapping[str, str | None]:
    try:
        text = path.read_text(encoding="utf-8") if path.is_file() else ""
        return dotenv_values(stream=StringIO(_NAME_AND_COLON.sub(r"\1=", text)), interpolate=False)
    except (OSError, ValueError) as error:
        raise BadInput(f"{path}: cannot be read: {getattr(error, 'strerror', None) or 'not UTF-8'}.") from error


def _exposed_ports(build: Build | None) -> Iterator[int]:
    if build is None:
        return
    try:
        text = (build.folder / build.dockerfile).read_text(encoding="utf-8", errors="replace")
    except (OSError, ValueError):
        return  # a build from Git, or a folder that is not checked out
    for line in _EXPOSE.findall(text):
        yield from _port_numbers(line)


def _port_numbers(text: str) -> Iterator[int]:
    """TCP ports; of a range the first."""
    for word in text.split():
        if (found := re.fullmatch(r"([0-9]{1,5})(?:-[0-9]+)?(?:/tcp)?", word)) and 0 < int(found[1]) < 2**16:
            yield int(found[1])


def _bytes(text: str) -> int | None:
    """Compose's units are binary."""
    found = _MEMORY.fullmatch(text)
    return round(float(found[1]) * 1024 ** " kmg".index(found[2].lower() or " ")) if found else None
