"""Provides the base image of the local builds: Debian trixie, pulled from a registry or bootstrapped from packages."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
import threading
import time
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from docker.errors import DockerException, ImageNotFound
from requests.exceptions import RequestException

from sim.engine.images.building import Builder, proxy_arguments
from sim.engine.images.candidate import BASE, REPOSITORY, base_name, base_pulls
from sim.engine.images.lock import Lock
from sim.engine.images.recipe import context_tar, large_temporary_folder, recipe_files
from sim.engine.images.registry import Registries
from sim.engine.images.registry_errors import without_credentials
from sim.engine.images.resolution import ImageUnavailableError
from sim.engine.images.toolchain.apt import MIRROR_VARIABLE, SUITE, debian_mirror
from sim.support.durations import elapsed_text

_BOOTSTRAPPED = f"{REPOSITORY}/{BASE}:bootstrapped-{SUITE}"
_KEYRING = Path("/usr/share/keyrings/debian-archive-keyring.gpg")
_BUNDLE = Path("/etc/ssl/certs/ca-certificates.crt")
_BOOTSTRAP_DEADLINE_S = 600.0
_POLL_S = 0.2
_MAKING = threading.Lock()
# Containers need none of these files.
_LEFT_OUT = (
    "usr/share/doc",
    "usr/share/man",
    "usr/share/info",
    "usr/share/locale",
    "var/cache/apt",
    "var/lib/apt/lists",
)


@dataclass(slots=True)
class BaseImage:
    """The base image, created once by the first build that needs it; the other builds wait."""

    lock: Lock
    builder: Builder
    registries: Registries
    _made: str = ""

    def image(self) -> str:
        """The base image's name. Raises ImageUnavailableError."""
        with _MAKING:
            if not self._made:
                self._made = self._present(base_name(self.lock)) or self._prepared(self._debian_image())
            return self._made

    def _present(self, name: str) -> str:
        try:
            self.builder.client.api.inspect_image(name)
        except ImageNotFound:
            return ""
        except (DockerException, RequestException) as error:
            raise ImageUnavailableError(f"the engine does not answer: {error}"[:300]) from error
        return name

    def _debian_image(self) -> str:
        """A plain Debian image: the first reference that a registry provides, else a bootstrapped one."""
        for way in base_pulls(self.lock):
            try:
                return self.registries.pull(way.pull)
            except ImageUnavailableError as refusal:
                if not refusal.is_reported:
                    self.builder.say(f"base: {way.pull}: {refusal}")
        return self._present(_BOOTSTRAPPED) or self._bootstrapped()

    def _prepared(self, debian: str) -> str:
        started_s = time.monotonic()
        name = base_name(self.lock)
        files = dict(recipe_files(self.lock.base.build[0]))
        mirror = _mirror()
        if mirror.startswith("https://") and _BUNDLE.exists():
            # A plain Debian image has no CA certificates, so it gets this machine's to verify the mirror.
            files["etc/ssl/certs/ca-certificates.crt"] = _BUNDLE
        with context_tar(files) as context:
            self.builder.build(context, name, {"BASE": debian, "MIRROR": mirror}, {"sim.image": BASE})
        whose = without_credentials(mirror) or "the image's own mirror"
        self.builder.say(f"base: set to {whose} in {elapsed_text(started_s)}")
        return name

    def _bootstrapped(self) -> str:
        lacking = _lacking()
        if lacking:
            raise ImageUnavailableError(f"no registry provides a Debian image, and {lacking}")
        started_s = time.monotonic()
        mirror = _mirror()
        if not mirror:
            raise ImageUnavailableError(
                "no registry provides a Debian image, and this machine's apt names no Debian mirror that answers",
                next_step=f"name a mirror in {MIRROR_VARIABLE}",
            )
        self.builder.say(f"base: bootstrapping Debian {SUITE} from {without_credentials(mirror)}")
        with tempfile.TemporaryDirectory(prefix="sim-base-", dir=large_temporary_folder()) as folder:
            root = Path(folder) / "root"
            # In a separate mount namespace, the mounts disappear with the process, however it ends.
            options = ["--variant=minbase", f"--keyring={_KEYRING}"]
            self._run(["unshare", "--mount", _bootstrapper(), *options, SUITE, str(root), mirror])
            excluded = [f"--exclude=./{path}/*" for path in _LEFT_OUT]
            with subprocess.Popen(
                ["tar", "--create", "--numeric-owner", "--one-file-system", "--directory", str(root), *excluded, "."],
                stdout=subprocess.PIPE,
            ) as tar:
                try:
                    self.builder.client.api.import_image_from_stream(
                        tar.stdout, repository=f"{REPOSITORY}/{BASE}", tag=_BOOTSTRAPPED.rpartition(":")[2]
                    )
                except (DockerException, RequestException) as error:
                    tar.kill()
                    raise ImageUnavailableError(
                        f"the engine rejected the bootstrapped system: {error}"[:300]
                    ) from error
            if tar.returncode:
                raise ImageUnavailableError(f"packing the bootstrapped system failed (exit {tar.returncode})")
        self.builder.say(f"base: bootstrapped in {elapsed_text(started_s)}")
        return _BOOTSTRAPPED

    def _run(self, command: Sequence[str]) -> None:
        with tempfile.TemporaryFile("w+", errors="replace") as log:
            process = subprocess.Popen(command, stdout=log, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL)
            deadline_s = time.monotonic() + _BOOTSTRAP_DEADLINE_S
            while process.poll() is None:
                if self.builder.stop.is_set() or time.monotonic() > deadline_s:
                    process.kill()
                    process.wait()
                    raise ImageUnavailableError(
                        f"{_bootstrapper()} did not finish within {_BOOTSTRAP_DEADLINE_S:.0f} s, or was interrupted"
                    )
                self.builder.stop.wait(_POLL_S)
            log.seek(0)
            tail = "".join(deque(log, maxlen=12))
        if process.returncode:
            raise ImageUnavailableError(
                f"{_bootstrapper()} failed (exit {process.returncode})", without_credentials(tail)
            )


def _mirror() -> str:
    """Asked through the proxies that the builds use."""
    arguments = proxy_arguments()
    schemes = (scheme for scheme in ("http", "https") if f"{scheme}_proxy" in arguments)
    return debian_mirror(proxies={scheme: arguments[f"{scheme}_proxy"] for scheme in schemes})


def _bootstrapper() -> str:
    """The quicker of the two programs that this machine has; empty for none."""
    return next(filter(shutil.which, ("mmdebstrap", "debootstrap")), "")


def _lacking() -> str:
    """What this machine lacks to bootstrap Debian; empty when nothing."""
    if os.geteuid() != 0:
        return "only root can bootstrap one from packages"
    if not _bootstrapper() or not shutil.which("unshare"):
        return "mmdebstrap is not installed (apt-get install mmdebstrap)"
    if not _KEYRING.exists():
        return "Debian's archive keys are not installed (apt-get install debian-archive-keyring)"
    return ""
