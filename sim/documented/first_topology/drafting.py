"""Drafts the topology of a platform's parts: the documented servers, with the team's images and programs."""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from sim.documented.first_topology.commented_yaml import CommentedEntry, comment_lines, yaml_lines
from sim.documented.first_topology.links import Program, SortedParts, link_parts, url_name
from sim.documented.first_topology.server_settings import skipped_settings, split_redis_arguments, without_secrets
from sim.documented.first_topology.variables import Rewriter, holds_secret, is_secret
from sim.manifests.compose.part import PlatformPart
from sim.servers.discovered.container import Value, parse_image
from sim.servers.discovered.store import TopologySection
from sim.servers.stores import STORES
from sim.support.quantities import format_memory
from sim.topology.frameworks import FRAMEWORKS
from sim.topology.load import load_topology
from sim.topology.names import server_names
from sim.topology.validation.consistency import MIN_LIMIT_BYTES

GUESS = "Guess: "
_LARAVEL = FRAMEWORKS["laravel"]
_HEALTH_ROUTE = re.compile(r"""health:\s*['"](/[\w/-]*)['"]""")
_HOST_NAME = re.compile(r"[a-z0-9]([-_.a-z0-9]{0,200}[a-z0-9])?")


@dataclass(frozen=True, slots=True)
class Drafted:
    """The text of a first topology, and what went into it.

    ``services`` are keys, ``servers`` the parts' own names; ``left_out`` says why for each part.
    """

    text: str
    services: tuple[str, ...]
    servers: tuple[str, ...]
    left_out: tuple[str, ...]

    @property
    def guesses(self) -> int:
        return self.text.count(f"# {GUESS}")


def draft_topology(parts: Sequence[PlatformPart], origin: str, folder: Path) -> Drafted:
    """Drafts a topology from these parts. ``folder`` is where the file will be: paths in it are relative to that."""
    return _Drafter(link_parts(parts), folder).drafted(origin)


@dataclass(slots=True)
class _Names:
    """Gives each name out once."""

    taken: set[str] = field(default_factory=set)

    def take(self, wanted: str) -> str:
        numbered = (wanted if number == 1 else f"{wanted}{number}" for number in range(1, len(self.taken) + 2))
        name = next(name for name in numbered if name not in self.taken)
        self.taken |= {name, *(f"{name}-{pod}" for pod in range(3))}
        return name

    def free(self, wanted: Sequence[str]) -> list[str] | None:
        found = [name for name in dict.fromkeys(wanted) if name not in self.taken and _HOST_NAME.fullmatch(name)]
        self.taken |= set(found)
        return found or None


class _Drafter:
    def __init__(self, platform: SortedParts, folder: Path) -> None:
        self._platform, self._folder, base = platform, folder, load_topology()
        programs = platform.programs
        self._gateway = next(
            (key for key, program in programs.items() if "gateway" in program.part.label and program.speaks_http), ""
        )
        services = [service.name for service in base.services.values()]
        if self._gateway:
            services.insert(0, base.gateway.name)
        documented = {*services, *(database.deployment for database in base.databases.values())}
        others = (
            base.broker,
            base.monitoring.prometheus,
            base.monitoring.alertmanager,
            base.monitoring.kube_state_metrics,
        )
        more = (*others, base.security.vault, base.observability.grafana)
        self._names = _Names({*server_names(base), *(part.name for part in more if part)} - documented)
        self._deployments = {name: self._names.take(program.part.label) for name, program in programs.items()}
        self._taken_keys = keys = _Names({"gateway", "others"})
        self._keys = {name: keys.take(self._deployments[name].removesuffix("-service")) for name in programs}
        urls = {
            name: url_name(PlatformPart(self._deployments[name], ""))
            for name, program in programs.items()
            if program.speaks_http
        }
        self._rewriter = Rewriter(platform.by_host, urls)
        self._cache_args = base.cache.args if base.cache else ()
        self._databases: list[CommentedEntry] = []
        self._buckets: list[CommentedEntry] = []
        self._bucket_names = _Names({"backups"})
        self._owners: dict[str, str] = {}

    def drafted(self, origin: str) -> Drafted:
        platform = self._platform
        entries = {name: self._program(program) for name, program in platform.programs.items()}
        gateway = [entries.pop(self._gateway)] if self._gateway else []
        left_out = dict(platform.left_out)
        databases = (server for server in platform.servers if server.kind is TopologySection.DATABASE)
        unused = [server for server in databases if server.name not in self._owners]
        for server in unused:
            if stand_in := self._stand_in(server):
                entries[server.name] = stand_in
            else:
                left_out[server.name] = "no application was found that uses this database"
        notes = tuple(f"{name}: {why}" for name, why in left_out.items())
        sections = (
            *gateway,
            CommentedEntry("services", below=list(entries.values())),
            CommentedEntry("databases", below=self._databases),
            *(self._server(kind) for kind in TopologySection),
        )
        lines = comment_lines(f"Written by sim init from {origin}. Check each guess: see sim docs own-services.")
        lines += [line for note in notes for line in comment_lines(f"Skipped: {note}")]
        lines += ["schema: 1", "extends: ecommerce-servers  # the documented servers and monitoring, without services"]
        for section in filter(None, (list(yaml_lines([section])) for section in sections)):
            lines += ["", *section]
        servers = tuple(server.name for server in platform.servers if server.name not in left_out)
        return Drafted(
            "\n".join(lines) + "\n", tuple(entry.key for entry in (*gateway, *entries.values())), servers, notes
        )

    def _program(self, program: Program) -> CommentedEntry:
        part, is_gateway = program.part, program.part.name == self._gateway
        guesses = list(program.guesses)
        uses = frozenset(kind for kind in program.uses if kind is TopologySection.BROKER or not is_gateway)
        if lost := [server.name for kind, server in program.uses.items() if kind not in uses]:
            guesses.append(f"it can do without {', '.join(lost)}: a gateway has no database, cache or bucket here")
        others = [name for name in (self._platform.programs if is_gateway else program.calls) if name != self._gateway]
        env, left_out = self._rewriter.rewritten(part, uses, frozenset(others))
        laravel = _is_laravel(part)
        if laravel:
            env.pop(_LARAVEL.key_variable, None)
        comments = [f"From {part.source}.", *(GUESS + guess for guess in guesses)]
        comments += [f"{GUESS}it starts without its {', '.join(part.not_taken)}"] if part.not_taken else []
        comments += [f"{GUESS}it starts without {', '.join(left_out)} (unknown, or private)"] if left_out else []
        memory = part.memory_bytes if part.memory_bytes and part.memory_bytes >= MIN_LIMIT_BYTES else None
        below = [
            CommentedEntry("name", self._deployments[part.name]),
            *self._image(part),
            CommentedEntry("framework", "laravel" if laravel else None),
            *_ports(program, laravel=laravel),
            *_commands(part, laravel=laravel),
            CommentedEntry("memory", memory and format_memory(memory)),
            CommentedEntry("hostNames", self._names.free([part.name, *part.hosts])),
            *(() if is_gateway else self._stores(program)),
            CommentedEntry("dependsOn", None if is_gateway else [self._keys[name] for name in others] or None),
            *(_queues() if TopologySection.BROKER in uses else ()),
            CommentedEntry("env", below=[CommentedEntry(name, value) for name, value in env.items()]),
        ]
        return CommentedEntry("gateway" if is_gateway else self._keys[part.name], below=below, comments=comments)

    def _stand_in(self, server: PlatformPart) -> CommentedEntry | None:
        """The service that an unused database is named after, if the files do not have it."""
        name = re.sub(r"-(mysql|mariadb|db|database)$", "", server.label)
        key = name.removesuffix("-service")
        if name in self._names.taken or key in self._taken_keys.taken or name == server.label:
            return None
        below = [CommentedEntry("name", self._names.take(name)), CommentedEntry("database", self._taken_keys.take(key))]
        self._databases.append(self._database(key, server, owns=True))
        comment = f"{GUESS}{server.name} is this service's. A stand-in runs until it has an image or a build"
        return CommentedEntry(key, below=below, comments=[comment])

    def _image(self, part: PlatformPart) -> Iterator[CommentedEntry]:
        if part.build is None:
            unknown = [] if part.image else [f"{GUESS}the files do not say which image it has"]
            yield CommentedEntry("image", part.image or f"{part.label}:latest", comments=unknown)
            return
        build = part.build
        there = [] if build.folder.is_dir() else [f"{GUESS}this folder is not there"]
        arguments = {
            name: value
            for name, value in build.arguments.items()
            if name.isidentifier() and not is_secret(name, value) and not holds_secret(value)
        }
        yield CommentedEntry("build", os.path.relpath(build.folder, self._folder), comments=there)
        yield CommentedEntry(
            "dockerfile", None if build.dockerfile == "Dockerfile" else os.path.normpath(build.dockerfile)
        )
        yield CommentedEntry("buildArgs", arguments or None)
        yield CommentedEntry("buildTarget", build.target or None)

    def _stores(self, program: Program) -> Iterator[CommentedEntry]:
        part, key = program.part, self._keys[program.part.name]
        if server := program.uses.get(TopologySection.DATABASE):
            first = self._owners.setdefault(server.name, key)
            shared = [] if first == key else [f"{GUESS}it shared {server.name} with {first}; here each has its own"]
            self._databases.append(self._database(key, server, owns=first == key))
            yield CommentedEntry("database", key, comments=shared)
        if TopologySection.CACHE in program.uses:
            prefix = f"{GUESS}it logs in with REDIS_USERNAME, and its keys begin with REDIS_PREFIX; others are denied"
            yield CommentedEntry("cacheUse", "cache", comments=[] if _is_laravel(part) else [prefix])
        if TopologySection.OBJECT_STORE in program.uses:
            named = (value.text or "" for name, value in part.variables.items() if name.upper().endswith("BUCKET"))
            name = self._bucket_names.take(PlatformPart(next(filter(None, named), key), "").label.ljust(3, "0"))
            bucket = {"name": name, "owner": key, "policy": "private", "versioning": False, "noncurrentExpiryDays": 30}
            self._buckets.append(CommentedEntry("-", {**bucket, "purpose": key}))
            yield CommentedEntry("bucket", name)

    def _database(self, key: str, server: PlatformPart, *, owns: bool) -> CommentedEntry:
        deployment = self._names.take(server.label if owns else f"{key}-mysql")
        stem = key.replace("-", "_")[:26] if key[0].isalpha() else f"s{key.replace('-', '_')[:25]}"
        database = {
            "deployment": deployment,
            "schema": _identifier(server.credentials.database) or f"{stem}_db",
            "user": _identifier(server.credentials.user) or f"{stem}_user",
            "secret": f"{deployment}-secret",
            "volumeClaim": f"{deployment}-pvc",
        }
        hosts = self._names.free([server.name, *server.hosts]) if owns else None
        return CommentedEntry(
            key, below=[*(CommentedEntry(*pair) for pair in database.items()), CommentedEntry("hostNames", hosts)]
        )

    def _server(self, kind: TopologySection) -> CommentedEntry:
        recipes = (store.image for store in STORES.values() if store.section is kind and store.image)
        repositories = [repository for recipe in recipes for repository in recipe.repositories]
        servers = [server for server in self._platform.servers if server.kind is kind]
        images = Counter(server.image for server in servers if server.image)
        by_repository = (
            (parse_image(image).repository.removeprefix("docker.io/"), image) for image, _ in images.most_common()
        )
        known = [image for repository, image in by_repository if repository in repositories]
        comments = []
        if others := [image for image in images if image not in known[:1]]:
            comments.append(f"{GUESS}{known[0] if known else 'the documented image'} will do for {', '.join(others)}")
        if len(servers) > 1 and kind is not TopologySection.DATABASE:
            comments.append(f"{GUESS}one will do for {', '.join(server.name for server in servers)}")
        hosts = [
            host for server in servers for host in (server.name, *server.hosts) if kind is not TopologySection.DATABASE
        ]
        below = [
            CommentedEntry("image", known[0] if known else None),
            CommentedEntry("hostNames", self._names.free(hosts)),
        ]
        for server in servers:
            skipped = [*server.command, *server.args]
            if kind is TopologySection.CACHE and len(servers) == 1:  # one's eviction must not apply to another's keys
                kept, skipped = split_redis_arguments(server)
                below.append(CommentedEntry("args", [*self._cache_args, *kept] if kept else None))
            comments += [f"Skipped: {line}" for line in skipped_settings(server, skipped)]
        if kind is TopologySection.OBJECT_STORE and self._buckets:
            below.append(
                CommentedEntry("buckets", below=self._buckets, comments=[f"{GUESS}all are private, without versioning"])
            )
        below = [entry for entry in below if entry.value or entry.below]
        return CommentedEntry(kind.value, None if below or not comments else {}, below, comments)


def _ports(program: Program, *, laravel: bool) -> Iterator[CommentedEntry]:
    part = program.part
    http = part.ports[0] if program.speaks_http else None
    if http:
        which = f", of its ports {', '.join(map(str, part.ports))}" if len(part.ports) > 1 else ""
        sure = "httpPath" in part.readiness
        yield CommentedEntry("transport", None if laravel else "http")
        yield CommentedEntry("httpPort", http, comments=[] if sure else [f"{GUESS}it speaks HTTP here{which}"])
    else:
        yield CommentedEntry(
            "transport", "none", comments=[] if part.ports else [f"{GUESS}a worker, since it has no port"]
        )
    yield CommentedEntry("ports", {f"tcp-{port}": port for port in part.ports if port != http} or None)
    readiness = dict(part.readiness)
    if ("httpPath" in readiness and not http) or _has_secret(readiness.get("command", ())):
        readiness = {}
    if laravel and http and not readiness:
        route = _HEALTH_ROUTE.search(_file_of(part, "bootstrap/app.php"))
        if not route:
            yield CommentedEntry("readiness", {"tcpPort": http}, comments=[f"{GUESS}no health route was found"])
        readiness = {"httpPath": route[1]} if route and route[1] != _LARAVEL.readiness_path else {}
    yield CommentedEntry("readiness", readiness or None)


def _commands(part: PlatformPart, *, laravel: bool) -> Iterator[CommentedEntry]:
    for key, words in (("command", part.command), ("args", part.args), ("migration", part.migration)):
        if _has_secret(words):
            why = f"{GUESS}its own was not copied, because it seems to hold a password: {without_secrets(words)}"
            yield CommentedEntry(key, [], comments=[why])
        elif words and not (key == "migration" and laravel and words == _LARAVEL.migration):
            unexpanded = any(re.search(r"\$[({]", word) for word in words)
            yield CommentedEntry(
                key, list(words), comments=[f"{GUESS}a shell expands its variables"] if unexpanded else []
            )


def _has_secret(words: object) -> bool:
    line = " ".join(map(str, words)) if isinstance(words, list | tuple) else ""
    return holds_secret(line) or bool(
        re.search(r"(--[\w-]*(pass|secret|token)[\w-]*[ =]|\s-p|--\w*auth[ =](?!-))[^$\s]", line)
    )


def _queues() -> Iterator[CommentedEntry]:
    yield CommentedEntry(
        "queues", ["*"], comments=[f"{GUESS}it declares what it uses; list them, or it may use all of them"]
    )
    yield CommentedEntry("exchanges", ["*"])
    yield CommentedEntry("declaresQueues", value=True)


def _is_laravel(part: PlatformPart) -> bool:
    words = " ".join((*part.command, *part.args, *part.migration))
    return bool(_file_of(part, "artisan")) or "artisan" in words or _LARAVEL.key_variable in part.variables


def _file_of(part: PlatformPart, name: str) -> str:
    """A file of its source, beside the Dockerfile or in the build's folder; empty if there is none."""
    build = part.build
    for folder in ((build.folder / build.dockerfile).parent, build.folder) if build else ():
        with suppress(OSError, ValueError):
            return (folder / name).read_text(encoding="utf-8", errors="replace")
    return ""


def _identifier(value: Value | None) -> str:
    text = value.text or "" if value else ""
    return text if re.fullmatch(r"[a-z][a-z0-9_]{0,31}", text) and text not in {"root", "mysql", "sys"} else ""
