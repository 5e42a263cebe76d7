"""Finds the container engine's address, and reports one clear error when none answers."""

from __future__ import annotations

import grp
import hashlib
import json
import os
import pwd
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit
from weakref import WeakKeyDictionary

from sim.errors import RigError

if TYPE_CHECKING:
    import docker

TIMEOUT_S = 120
PODMAN = "Podman"
PODMAN_LIMITS = "its pods have no DNS and can reach the internet, so verdicts on isolation could be wrong"
PROBE_TIMEOUT_S = 10
PERMISSION_DENIED = "permission denied"
_NO_SOCKET = "no such socket"
_THIS_MACHINE = (None, "localhost", "127.0.0.1", "::1")


@dataclass(frozen=True, slots=True)
class EngineAddress:
    """An address where an engine may listen. ``found_by`` names the convention or setting it comes from."""

    url: str
    found_by: str
    certificates: Path | None = None

    @property
    def socket(self) -> Path | None:
        """The path of a local socket, None for a network address."""
        return Path(self.url.removeprefix("unix://")) if self.url.startswith("unix://") else None

    @property
    def remote(self) -> bool:
        """Whether it names another machine. Only trying a published port tells whose loopback that has."""
        return self.socket is None and urlsplit(self.url).hostname not in _THIS_MACHINE


_ADDRESSES: WeakKeyDictionary[docker.DockerClient, EngineAddress] = WeakKeyDictionary()


@dataclass(frozen=True, slots=True)
class Refusal:
    """An address that was tried, and why it failed."""

    address: EngineAddress
    reason: str


def candidate_addresses(environment: Mapping[str, str], home: Path) -> tuple[EngineAddress, ...]:
    """Every address worth trying, in order. An explicit setting (variable, context) is then the only candidate."""
    host = environment.get("DOCKER_HOST", "").strip()
    if host:
        return (EngineAddress(host, "DOCKER_HOST", _certificates(environment, home)),)
    chosen = _context_address(environment, home)
    if chosen is not None:
        return (chosen,)
    return tuple(_conventional(environment, home))


def _certificates(environment: Mapping[str, str], home: Path) -> Path | None:
    if not environment.get("DOCKER_TLS_VERIFY"):
        return None
    return Path(environment.get("DOCKER_CERT_PATH") or home / ".docker")


def _context_address(environment: Mapping[str, str], home: Path) -> EngineAddress | None:
    """The active docker context's address, None for the default context.

    Raises RigError when the context does not exist.
    """
    folder = Path(environment.get("DOCKER_CONFIG") or home / ".docker")
    name = environment.get("DOCKER_CONTEXT", "").strip() or _current_context(folder)
    if name in {"", "default"}:
        return None
    identity = hashlib.sha256(name.encode()).hexdigest()
    try:
        endpoint = json.loads((folder / "contexts" / "meta" / identity / "meta.json").read_text())
        url = str(endpoint["Endpoints"]["docker"]["Host"])
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise RigError(
            f"The docker context {name!r} cannot be read.",
            evidence=str(error),
            next_step="docker context use default, or set DOCKER_HOST",
        ) from error
    certificates = folder / "contexts" / "tls" / identity / "docker"
    return EngineAddress(url, f"docker context {name}", certificates if certificates.is_dir() else None)


def _current_context(folder: Path) -> str:
    try:
        return str(json.loads((folder / "config.json").read_text()).get("currentContext") or "")
    except (OSError, ValueError, AttributeError):
        return ""


def _conventional(environment: Mapping[str, str], home: Path) -> Iterator[EngineAddress]:
    yield EngineAddress("unix:///var/run/docker.sock", "Docker's socket")
    runtime = environment.get("XDG_RUNTIME_DIR") or f"/run/user/{os.getuid()}"
    yield EngineAddress(f"unix://{runtime}/docker.sock", "rootless Docker's socket")
    yield EngineAddress(f"unix://{home}/.docker/run/docker.sock", "Docker Desktop's socket")
    yield EngineAddress(f"unix://{runtime}/podman/podman.sock", "rootless Podman's socket")
    yield EngineAddress("unix:///run/podman/podman.sock", "Podman's socket")


def connect(timeout_s: int = TIMEOUT_S) -> docker.DockerClient:
    """A client of the first engine that answers. Raises RigError that lists what was tried."""
    client, _ = find_engine(timeout_s)
    return client


def find_engine(timeout_s: int = TIMEOUT_S) -> tuple[docker.DockerClient, EngineAddress]:
    """The client and where it was found. Raises RigError that lists what was tried."""
    refusals: list[Refusal] = []
    for address in candidate_addresses(os.environ, Path.home()):
        socket = address.socket
        if socket is not None and not _exists(socket):
            refusals.append(Refusal(address, _NO_SOCKET))
            continue
        try:
            client = open_engine(address, timeout_s)
        except RigError as error:
            refusals.append(Refusal(address, error.evidence))
        else:
            _join_tunnel(address)
            return client, address
    raise no_engine(refusals)


def _join_tunnel(address: EngineAddress) -> None:
    """A kept stack needs it again after a reboot. One that does not start must not keep that from being removed."""
    from sim.engine.tunnel.sharing import Tunnel  # noqa: PLC0415 - slow to load

    if (tunnel := Tunnel(address.url, address.certificates)).is_needed:
        with suppress(RigError):
            tunnel.join()


def _exists(socket: Path) -> bool:
    try:
        return socket.exists()
    except PermissionError:
        return True  # connecting gives the exact error


def open_engine(address: EngineAddress, timeout_s: int = TIMEOUT_S) -> docker.DockerClient:
    """Raises RigError."""
    from docker.errors import DockerException  # noqa: PLC0415 - an import of 0.2 s; only who needs an engine pays it

    from sim.engine.client import EngineClient  # noqa: PLC0415

    try:
        client = EngineClient(address.url, address.certificates, "auto", PROBE_TIMEOUT_S)
        client.ping()
    except (DockerException, OSError, ValueError) as error:
        raise RigError(f"No engine at {address.url}.", evidence=_plain(error)) from error
    client.api.timeout = timeout_s
    _ADDRESSES[client] = address
    return client


def address_of(client: docker.DockerClient) -> EngineAddress | None:
    """Where ``connect`` found this client's engine; None for a client from elsewhere."""
    return _ADDRESSES.get(client)


def product_of(version: Mapping[str, Any]) -> str:
    """From the engine's answer to ``version``."""
    parts = [part["Name"] for part in version.get("Components") or ()]
    name = PODMAN if any("podman" in part.lower() for part in parts) else "Docker"
    return f"{name} {version['Version']}"


def warn_of_podman(client: docker.DockerClient, say: Callable[[str], None]) -> None:
    """No refusal, because a server that needs no other does run there."""
    with suppress(OSError):  # the next request reports an engine that does not answer
        if address_of(client) and product_of(client.version()).startswith(PODMAN):
            say(f"warning: the engine is {PODMAN}: {PODMAN_LIMITS}. Try: sim doctor")


def _plain(error: BaseException) -> str:
    """The error's root cause in a few words, without the wrapping exceptions' text."""
    text = str(error)
    for known in (
        "Permission denied",
        "Connection refused",
        "No such file or directory",
        "timed out",
        "Read timed out",
    ):
        if known in text:
            return known.lower()
    return text[:200]


def no_engine(refusals: list[Refusal]) -> RigError:
    """The error for "no engine answers", with the next step that fits the reasons found."""
    tried = [f"{r.address.url} ({r.address.found_by}): {r.reason}" for r in refusals if r.reason != _NO_SOCKET]
    absent = [str(r.address.socket) for r in refusals if r.reason == _NO_SOCKET]
    evidence = "; ".join([*tried, *([f"no socket at {', '.join(absent)}"] if absent else [])])
    reasons = {r.reason for r in refusals}
    if PERMISSION_DENIED in reasons:
        step = _joining_advice(next(r.address for r in refusals if r.reason == PERMISSION_DENIED))
    elif any(r.address.found_by.startswith(("DOCKER_HOST", "docker context")) for r in refusals):
        step = "start that engine, or unset DOCKER_HOST / docker context use default to use the local one"
    elif "connection refused" in reasons:
        step = "the engine has stopped: start it again (sim doctor --provision does, on Debian and Ubuntu as root)"
    else:
        step = "sim doctor --provision (Debian or Ubuntu, as root), or install Docker and start it"
    return RigError("No container engine answers.", evidence=evidence, next_step=step)


def _joining_advice(address: EngineAddress) -> str:
    """A login keeps the groups that it began with."""
    name = "docker"
    with suppress(OSError, KeyError):
        group = grp.getgrgid(Path(address.socket or "").stat().st_gid)
        name = group.gr_name if group.gr_gid else name
        if pwd.getpwuid(os.getuid()).pw_name in group.gr_mem and group.gr_gid not in os.getgroups():
            return f"you joined the group {name} after this login: log in again, or run newgrp {name}"
    return f"run as root, or join the group that owns the socket: sudo usermod -aG {name} $USER, then log in again"


def engine_message(error: BaseException) -> str:
    """The engine's error message."""
    return str(getattr(error, "explanation", None) or error)[:500]


def no_answer(error: BaseException) -> RigError:
    """The error for an engine that was found, and then failed to answer a call."""
    return RigError("The engine does not answer.", evidence=engine_message(error), next_step="sim doctor")
