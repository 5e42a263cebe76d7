"""Creates a MySQL image with an initialised data directory, so that N servers start without N initialisations.

The snapshot contains an empty server: no account except a root without password that only the server's own host may
use, no time zone tables, no ``auto.cnf`` (each server writes its own UUID), and the TLS key pair that this machine's
initialisation generated. Durability settings are the server's defaults: nothing here changes how it commits.
"""

from __future__ import annotations

import tarfile
import tempfile
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path, PurePosixPath
from typing import IO, TYPE_CHECKING, Any

from docker.errors import DockerException, ImageNotFound
from requests.exceptions import RequestException

from sim.engine.connection import connect, no_answer
from sim.engine.container.ulimits import ulimits
from sim.engine.images.building import Builder
from sim.engine.images.candidate import REPOSITORY
from sim.engine.images.leftovers import task_labels
from sim.engine.images.recipe import context_tar, large_temporary_folder, short_key
from sim.engine.images.resolution import ImageUnavailableError
from sim.engine.images.store import LABEL_COMPONENT, LABEL_VERSION
from sim.errors import RigError
from sim.servers.mysql.startup import DATA_PATH
from sim.support.durations import elapsed_text
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    from collections.abc import Iterator

    import docker

LABEL_GOLDEN_OF = "sim.golden-of"  # the content id of the image it was initialised with
# Increase this number when the way a snapshot is made changes.
_SCHEMA = 3
_DEADLINE_S = 180
# The smallest redo log that the server accepts: a new data directory needs none of it, and every container copies it.
_SMALL_REDO = "--innodb-redo-log-capacity=8388608"
# After a clean shutdown nothing is in the doublewrite files and the spare redo logs: recreating them is faster for a
# server than copying them from the image.
_EMPTY = ("#*.dblwr", "#innodb_redo/*_tmp")
_OWN = ("auto.cnf", "*.pid", "*.err", "*.sock", "*.sock.lock", "ibtmp1", "#innodb_temp/*", "binlog.*", "aria_log*")
_LEFT_OUT = (*_OWN, *_EMPTY)
_DOCKERFILE = f"""\
FROM {{parent}}
ADD data.tar {PurePosixPath(DATA_PATH).parent}/
USER mysql
ENTRYPOINT []
CMD ["mysqld"]
"""


def golden_mysql(
    image: ResolvedImage,
    flags: Sequence[str],
    say: Callable[[str], None],
    *,
    client: docker.DockerClient | None = None,
) -> ResolvedImage:
    """``image`` with a data directory initialised under ``flags``; created once per image and set of flags.

    Raises RigError with the server's log when the initialisation fails.
    """
    client = client or connect()
    name = golden_name(image, flags)
    digest = image_id(client, name)
    if digest is None:
        started_s = time.monotonic()
        say(f"mysql: initialising a data directory with {image.software} {image.version}")
        try:
            digest = _made(client, image, flags, name, Builder(client, say))
        except ImageUnavailableError as error:
            raise RigError(
                f"The data directory of {image.reference} could not be kept: {error.reason}.", evidence=error.evidence
            ) from error
        except (DockerException, RequestException) as error:
            raise RigError(
                "The engine failed while a data directory was initialised.",
                evidence=str(error)[:300],
                next_step="sim doctor",
            ) from error
        say(f"mysql: data directory initialised in {elapsed_text(started_s)}")
    difference = "starts from an initialised data directory"
    return replace(
        image, reference=name, digest=digest, reason=f"{image.reason}; {difference}" if image.reason else difference
    )


def golden_name(image: ResolvedImage, flags: Sequence[str]) -> str:
    """Changes with the image's content, the flags, and the way snapshots are made."""
    return f"{REPOSITORY}/{image.component}:golden-{short_key([image.digest, *flags, f'schema {_SCHEMA}'])}"


def image_id(client: docker.DockerClient, name: str) -> str | None:
    try:
        return str(client.api.inspect_image(name)["Id"])
    except ImageNotFound:
        return None
    except (DockerException, RequestException) as error:
        raise no_answer(error) from error


def _made(client: docker.DockerClient, image: ResolvedImage, flags: Sequence[str], name: str, builder: Builder) -> str:
    with (
        _initialised(client, image, flags) as container,
        tempfile.TemporaryDirectory(prefix="sim-golden-", dir=large_temporary_folder()) as folder,
    ):
        data = Path(folder) / "data.tar"
        _snapshot(container, data)
        dockerfile = _DOCKERFILE.format(parent=image.digest)
        labels = {LABEL_COMPONENT: image.component, LABEL_VERSION: image.version, LABEL_GOLDEN_OF: image.digest}
        with context_tar({"data.tar": data}, {"Dockerfile": dockerfile}) as context:
            return builder.build(context, name, {}, labels)


@contextmanager
def _initialised(client: docker.DockerClient, image: ResolvedImage, flags: Sequence[str]) -> Iterator[Any]:
    """A stopped container with an initialised data directory; the container and its volume are removed afterwards."""
    container = client.containers.create(
        image.digest,
        entrypoint=[],
        command=_initialise_command(image, flags),
        user="mysql",
        network_disabled=True,
        ulimits=ulimits(client),
        labels=task_labels("initialise"),
    )
    try:
        container.start()
        try:
            code = int(container.wait(timeout=_DEADLINE_S)["StatusCode"])
        except RequestException as error:
            raise RigError(
                f"{image.reference} did not initialise a data directory within {_DEADLINE_S} s.",
                evidence=container.logs(tail=10).decode(errors="replace"),
            ) from error
        if code != 0:
            raise RigError(
                f"{image.reference} does not initialise a data directory (exit {code}) with {' '.join(flags)}.",
                evidence=container.logs(tail=10).decode(errors="replace"),
            )
        yield container
    finally:
        container.remove(force=True, v=True)


def _initialise_command(image: ResolvedImage, flags: Sequence[str]) -> list[str]:
    if image.software == "mariadb":
        # The installer creates a root without password for every name of the host; only the one for localhost may stay.
        install = (
            f"mariadb-install-db --datadir={DATA_PATH} --auth-root-authentication-method=normal --skip-test-db --force"
        )
        purge = "DELETE FROM mysql.global_priv WHERE User='root' AND Host<>'localhost';"
        return ["sh", "-c", f'{install} && echo "{purge}" | mariadbd --bootstrap --datadir={DATA_PATH}']
    return ["mysqld", *flags, _SMALL_REDO, f"--datadir={DATA_PATH}", "--initialize-insecure"]


def _snapshot(container: Any, target: Path) -> None:
    """The data directory as a tar with file owners. Not a commit of the container, which would leave out volumes."""
    stream, _ = container.get_archive(DATA_PATH)
    with (
        tempfile.TemporaryFile(dir=large_temporary_folder()) as raw,
        target.open("wb") as out,
    ):
        for chunk in stream:
            raw.write(chunk)
        raw.seek(0)
        _filter(raw, out)


def _filter(source: IO[bytes], target: IO[bytes]) -> None:
    with tarfile.open(fileobj=source) as whole, tarfile.open(fileobj=target, mode="w") as kept:
        for member in whole:
            if not left_out(PurePosixPath(member.name), _LEFT_OUT):
                kept.addfile(member, whole.extractfile(member) if member.isreg() else None)


def left_out(path: PurePosixPath, patterns: Iterable[str]) -> bool:
    """``path`` begins with the data directory's name."""
    inner = PurePosixPath(*path.parts[1:])
    return any(inner.match(pattern) and len(inner.parts) == len(PurePosixPath(pattern).parts) for pattern in patterns)
