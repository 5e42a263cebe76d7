"""SeaweedFS in anybody's manifests. One program, ``weed``, has several roles, and only some serve S3."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace

from sim.servers.discovered.container import Container, parse_image, text_of
from sim.servers.discovered.login import Credentials
from sim.servers.discovered.store import Listener

_S3_PORT = 8333
_PORTS_WITHOUT_S3 = {"master": 9333, "server": 9333, "volume": 8080, "filer": 8888}
_ROLE = re.compile(r"(?:^|\bweed\s)(?:[\s\\]|-\S+)*(master|server|volume|filer|s3|mini)\b")
_SERVES_S3 = re.compile(r"\s--?s3(?:=true)?(?!\S)")


def is_seaweedfs(container: Container) -> bool:
    return parse_image(container.image).name == "seaweedfs" or bool(re.search(r"\bweed\s", container.command_line))


def listener(container: Container) -> Listener:
    command = container.command_line
    role = found[1] if (found := _ROLE.search(command)) else ""
    if role in _PORTS_WITHOUT_S3 and not _SERVES_S3.search(command):
        port = _port(command, "master.port" if role == "server" else "port") or _PORTS_WITHOUT_S3[role]
        return Listener(port, f"this {role} of SeaweedFS has no S3 API")
    return Listener(_port(command, "port" if role == "s3" else "s3.port") or _S3_PORT)


def _port(command: str, flag: str) -> int | None:
    given = re.search(rf"\s--?{re.escape(flag)}[= ](\d{{1,5}})\b", command)
    return int(given[1]) if given else None


def credentials(container: Container) -> Credentials | None:
    """Those of an administrator among its identities, or else those in its variables."""
    access_key, secret_key = container.variable("AWS_ACCESS_KEY_ID"), container.variable("AWS_SECRET_ACCESS_KEY")
    return next(_administrators(container), Credentials(access_key, secret_key) if secret_key else None)


def _administrators(container: Container) -> Iterator[Credentials]:
    for file in container.files.values():
        with suppress(ValueError, RecursionError, TypeError, KeyError, AttributeError):  # any other file
            for identity in json.loads(text_of(file))["identities"]:
                if "Admin" in identity["actions"] and identity.get("credentials"):
                    keys = identity["credentials"][0]
                    user, password = (replace(file, text=str(keys[name])) for name in ("accessKey", "secretKey"))
                    yield Credentials(user, password)
