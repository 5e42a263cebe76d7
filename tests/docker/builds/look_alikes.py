"""Images that are laid out like the official ones, served under their names to a throw-away engine.

They hold sim's own builds of the servers, with the entrypoint, user, volumes and tools of the official Dockerfiles.
They prove the path through a registry, not the official images. Each goes from a container straight into the registry,
so no other engine ever has an image of that name.

    python -m tests.docker.builds.look_alikes -- nox -s verify
"""

from __future__ import annotations

import argparse
import gzip
import hashlib
import http.client
import json
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import IO, Any
from urllib.parse import urlsplit

import docker
from docker.errors import NotFound

from sim.engine.connection import connect
from sim.engine.images.candidate import base_name, candidates
from sim.engine.images.ensure import ensure_ways
from sim.engine.images.leftovers import task_labels
from sim.engine.images.lock import Lock, load_lock
from sim.engine.images.official import like_official
from sim.engine.images.processor import machine
from sim.engine.images.recipe import large_temporary_folder
from sim.engine.images.reference import registry_of, repository_of, tag_of
from tests.docker.deadlines import DEADLINE_S
from tests.docker.hosts.throwaway_engine import MIRROR_PORT, ThrowawayEngine, throwaway_engine

_SCRIPT = Path(__file__).with_suffix(".sh")
_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
_TYPE = "application/vnd.docker."
_BASE = "base"
_BUILD_DEADLINE_S = 600


@dataclass(frozen=True, slots=True)
class LookAlike:
    """The configuration of an official image. What its file system has and lacks is in the script beside this file."""

    entrypoint: tuple[str, ...] = ()
    command: tuple[str, ...] = ()
    user: str = ""
    volume: str = ""
    folder: str = ""
    variables: Mapping[str, str] = field(default_factory=dict)
    healthcheck: str = ""

    def config(self) -> dict[str, Any]:
        return {
            "Entrypoint": self.entrypoint or None,
            "Cmd": self.command or None,
            "User": self.user,
            "Volumes": {self.volume: {}} if self.volume else None,
            "WorkingDir": self.folder,
            "Env": [f"{name}={value}" for name, value in {"PATH": _PATH, **self.variables}.items()],
            "Healthcheck": {"Test": ["CMD-SHELL", self.healthcheck], "Interval": 10**10} if self.healthcheck else None,
        }


def _prometheus_style(name: str, *flags: str) -> LookAlike:
    data = f"/{name}" if flags else ""
    return LookAlike((f"/bin/{name}",), flags, user="nobody", volume=data, folder=data)


LOOK_ALIKES: Mapping[str, LookAlike] = {
    _BASE: LookAlike(command=("bash",)),
    "mysql": LookAlike(("docker-entrypoint.sh",), ("mysqld",), volume="/var/lib/mysql"),
    "rabbitmq": LookAlike(
        ("docker-entrypoint.sh",),
        ("rabbitmq-server",),
        volume="/var/lib/rabbitmq",
        variables={
            "PATH": f"/opt/rabbitmq/lib/rabbitmq/sbin:/opt/rabbitmq/lib/erlang/bin:{_PATH}",
            "HOME": "/var/lib/rabbitmq",
            **dict.fromkeys(("LANG", "LANGUAGE", "LC_ALL"), "C.UTF-8"),
        },
    ),
    "redis": LookAlike(("docker-entrypoint.sh",), ("redis-server",), volume="/data", folder="/data"),
    "object-store": LookAlike(
        ("/usr/bin/docker-entrypoint.sh",),
        ("minio",),
        volume="/data",
        variables={
            **dict.fromkeys(("MINIO_ACCESS_KEY_FILE", "MINIO_ROOT_USER_FILE"), "access_key"),
            **dict.fromkeys(("MINIO_SECRET_KEY_FILE", "MINIO_ROOT_PASSWORD_FILE"), "secret_key"),
            "MINIO_KMS_SECRET_KEY_FILE": "kms_master_key",
            "MINIO_CONFIG_ENV_FILE": "config.env",
            "MC_CONFIG_DIR": "/tmp/.mc",  # noqa: S108 - in the container
        },
    ),
    "prometheus": _prometheus_style(
        "prometheus", "--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"
    ),
    "alertmanager": _prometheus_style(
        "alertmanager", "--config.file=/etc/alertmanager/alertmanager.yml", "--storage.path=/alertmanager"
    ),
    "node-exporter": _prometheus_style("node_exporter"),
    "mysql-exporter": _prometheus_style("mysqld_exporter"),
    "traefik": LookAlike(("/entrypoint.sh",), ("traefik",)),
    "fail2ban": LookAlike(
        ("/entrypoint.sh",),
        ("fail2ban-server", "-f", "-x", "-v", "start"),
        volume="/data",
        healthcheck="fail2ban-client ping || exit 1",
    ),
}
"""By component of the lock. Jaeger is missing, since its build takes half an hour: sim then runs its stand-in."""


def hub_name(lock: Lock, component: str) -> str:
    """The component's image on Docker Hub, the one registry for which an engine asks a mirror."""
    entry = lock.base if component == _BASE else lock.component(component)
    return next(name for name in (str(entry.image), *entry.mirrors) if registry_of(name) == "docker.io")


@contextmanager
def engine_with_look_alikes(debian: str = "") -> Iterator[tuple[ThrowawayEngine, Path]]:
    """An engine without any image, whose mirror of Docker Hub has the look-alikes; and that registry's log."""
    client, lock = connect(), load_lock()
    sources = _sources(client, lock)
    with throwaway_engine(debian=debian, mirror=True, packages=True) as engine, engine.registry() as log:

        def serve(component: str) -> None:
            _serve(client, engine, sources[component], hub_name(lock, component), LOOK_ALIKES[component])

        with ThreadPoolExecutor(2) as pool:
            list(pool.map(serve, LOOK_ALIKES))
        yield engine, log


def _sources(client: docker.DockerClient, lock: Lock) -> dict[str, str]:
    """Component → sim's build, also on a machine that has pulled the official image."""
    names = [name for name in LOOK_ALIKES if name != _BASE]
    builds = {name: [way for way in candidates(lock, name) if way.build] for name in (*names, "object-store-client")}
    built = ensure_ways(builds, say=print, client=client, lock=lock, offline=True)
    laid_out = {name: like_official(client, built[name], hub_name(lock, name), print) for name in names}
    return {_BASE: base_name(lock)} | {name: image.reference for name, image in laid_out.items()}


def _serve(client: docker.DockerClient, engine: ThrowawayEngine, source: str, name: str, like: LookAlike) -> None:
    repository = repository_of(name)
    path = f"/v2/{repository if '/' in repository else f'library/{repository}'}"
    with tempfile.TemporaryFile(dir=large_temporary_folder()) as layer:
        plain_digest = _write_layer(client, source, repository.rpartition("/")[2], layer)
        size = layer.tell()
        layer.seek(0)
        digest = f"sha256:{hashlib.file_digest(layer, 'sha256').hexdigest()}"
        layer.seek(0)
        config, manifest = manifest_of(like.config(), plain_digest, digest, size)
        for blob, blob_digest, length in ((layer, digest, size), (config, _digest(config), len(config))):
            place = urlsplit(_ask(engine, "POST", f"{path}/blobs/uploads/")["Location"])
            headers = {"Content-Length": str(length), "Content-Type": "application/octet-stream"}
            _ask(engine, "PUT", f"{place.path}?{place.query}&digest={blob_digest}", blob, headers)
    _ask(
        engine, "PUT", f"{path}/manifests/{tag_of(name)}", manifest, {"Content-Type": json.loads(manifest)["mediaType"]}
    )


def _write_layer(client: docker.DockerClient, source: str, which: str, layer: IO[bytes]) -> str:
    """Returns the digest of the uncompressed layer."""
    container = client.containers.create(
        source,
        entrypoint=["sh", "-c", _SCRIPT.read_text(), "sh", which],
        user="root",
        network_mode="none",
        labels=task_labels("test"),
    )
    try:
        container.start()
        if container.wait(timeout=_BUILD_DEADLINE_S)["StatusCode"]:
            raise RuntimeError(f"No look-alike of {which}:\n{container.logs().decode()}")
        try:
            chunks = container.get_archive("/out/.")[0]
        except NotFound:
            chunks = container.export()
        plain = hashlib.sha256()
        with gzip.GzipFile(fileobj=layer, mode="wb", compresslevel=0) as packed:  # it only crosses loopback
            for chunk in chunks:
                plain.update(chunk)
                packed.write(chunk)
        return f"sha256:{plain.hexdigest()}"
    finally:
        container.remove(force=True, v=True)


def manifest_of(config: Mapping[str, Any], plain_digest: str, digest: str, size_bytes: int) -> tuple[bytes, bytes]:
    """The configuration and the manifest of an image with one layer."""
    architecture = {"x86_64": "amd64", "aarch64": "arm64"}[machine()]
    rootfs = {"type": "layers", "diff_ids": [plain_digest]}
    image = {"architecture": architecture, "os": "linux", "config": config, "rootfs": rootfs, "history": [{}]}
    written = json.dumps(image | {"created": "2026-01-01T00:00:00Z"}).encode()
    manifest = {
        "schemaVersion": 2,
        "mediaType": f"{_TYPE}distribution.manifest.v2+json",
        "config": {"mediaType": f"{_TYPE}container.image.v1+json", "size": len(written), "digest": _digest(written)},
        "layers": [{"mediaType": f"{_TYPE}image.rootfs.diff.tar.gzip", "size": size_bytes, "digest": digest}],
    }
    return written, json.dumps(manifest).encode()


def _digest(content: bytes) -> str:
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


def _ask(
    engine: ThrowawayEngine,
    method: str,
    path: str,
    body: IO[bytes] | bytes = b"",
    headers: Mapping[str, str] | None = None,
) -> http.client.HTTPMessage:
    with closing(http.client.HTTPConnection("127.0.0.1", MIRROR_PORT, blocksize=2**20)) as connection:
        connection.sock = engine.socket()
        connection.sock.settimeout(DEADLINE_S)
        connection.sock.connect(("127.0.0.1", MIRROR_PORT))
        connection.request(method, path, body, dict(headers or {}))
        answer = connection.getresponse()
        if answer.status >= 300:
            raise RuntimeError(f"{method} {path}: {answer.status} {answer.read().decode()}")
        return answer.headers


def _main() -> int:
    parser = argparse.ArgumentParser(description="Run a command beside an empty engine that pulls the look-alikes.")
    parser.add_argument("--debian", default="", metavar="SUITE", help="that release's engine")
    parser.add_argument("command", nargs="+")
    given = parser.parse_args()
    with engine_with_look_alikes(given.debian) as (engine, _):
        sys.stderr.write(f"The look-alikes are served to the engine in {engine.folder}, process {engine.pid}\n")
        return subprocess.call(engine.inside(*given.command))


if __name__ == "__main__":
    sys.exit(_main())
