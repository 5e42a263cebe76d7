"""A second Docker engine beside the machine's own, which leaves nothing behind. Needs root.

A second dockerd would flush the first one's iptables chains and take its bridge. So this one has network, mount and PID
namespaces of its own, and whatever uses its containers runs in them too, where it is the engine at the usual socket.
It pulls from its own loopback only.

    python -m tests.docker.hosts.throwaway_engine --debian trixie --packages -- sim run --essential
"""

from __future__ import annotations

import argparse
import ctypes
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import docker
import pytest
from docker.errors import DockerException

from sim.clock import SystemClock
from sim.engine.images.events import error_in
from sim.engine.images.recipe import large_temporary_folder
from sim.support.conda_forge import cache_folder
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S
from tests.docker.hosts.debian_packages import install, unpacked

DEBIAN_13 = "trixie"
MIRROR_PORT = 5000
MIRROR = f"127.0.0.1:{MIRROR_PORT}"
"""On the engine's own loopback."""
needs_a_second_engine = pytest.mark.skipif(
    os.geteuid() != 0 or not shutil.which("dockerd") or not shutil.which("apt-get"),
    reason="a second engine needs root, dockerd and apt-get",
)

_ENGINE_PACKAGES = ("docker.io", "iptables", "nftables", "kmod")
_REGISTRY_PACKAGES = ("docker-registry",)
_RUN_DEADLINE_S = 3600
_CLONE_NEWNET = 0x40000000
_SLIRP_RESOLVER = "10.0.2.3"
# Nothing listens there, and Go uses no proxy for loopback: the engine reaches its mirror and no other registry.
_NO_REGISTRY = dict.fromkeys(("HTTP_PROXY", "HTTPS_PROXY"), "http://127.0.0.1:1") | {"NO_PROXY": "localhost"}
# The program and all that it starts find the other release's /usr. dockerd and runc execute themselves again, so
# naming another loader would not do.
_WITH_USR = """\
set -e
mkdir -p "$0/usr/local"
for name in iptables ip6tables; do [ -L "$0/usr/sbin/$name" ] || ln -sf "$name-nft" "$0/usr/sbin/$name" || true; done
mount --rbind /usr/local "$0/usr/local"
mount --rbind "$0/usr" /usr
PATH=/usr/sbin:/usr/bin exec "$@"
"""


@dataclass(frozen=True, slots=True)
class ThrowawayEngine:
    """``client`` works from the test's own process; ports and addresses of containers only from inside."""

    folder: Path
    pid: int
    client: docker.DockerClient

    def inside(self, *argv: str) -> list[str]:
        """The command line that runs ``argv`` beside this engine, with a state folder of its own."""
        return _inside(self.folder, self.pid, argv)

    def run(
        self,
        *argv: str,
        cwd: Path | None = None,
        env: Mapping[str, str] | None = None,
        timeout_s: float = _RUN_DEADLINE_S,
    ) -> subprocess.CompletedProcess[str]:
        """``env`` adds to this process's environment. ``SIM_OFFLINE`` would keep sim from the test's own registry."""
        return subprocess.run(
            self.inside(*argv),
            cwd=cwd,
            env={**os.environ, "SIM_OFFLINE": "0", **(env or {})},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=timeout_s,
            check=False,
        )

    def sim(self, *arguments: str, **options: Any) -> subprocess.CompletedProcess[str]:
        return self.run(sys.executable, "-m", "sim", *arguments, **options)

    def copy_images(self, source: docker.DockerClient, *names: str) -> None:
        """From another engine, under the same names."""
        for name in names:
            for event in self.client.api.load_image(source.api.get_image(name)):
                if failure := error_in(event):
                    raise RuntimeError(f"{name} was not loaded: {failure}")

    def socket(self) -> socket.socket:
        """A TCP socket of the engine's network, for this process to connect with or to listen on."""

        def made() -> socket.socket:
            with Path(f"/proc/{self.pid}/ns/net").open() as namespace:
                if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), _CLONE_NEWNET):
                    raise OSError(ctypes.get_errno(), "setns")
            return socket.socket()

        with ThreadPoolExecutor(1) as thread:  # only that thread changes its namespace, and it ends here
            return thread.submit(made).result()

    @contextmanager
    def registry(self, port: int = MIRROR_PORT) -> Iterator[Path]:
        """Debian's docker-registry on the engine's loopback; gives its log. Its images last as long as the engine."""
        settings, log = self.folder / f"registry-{port}.json", self.folder / f"registry-{port}.log"
        storage = {"filesystem": {"rootdirectory": str(self.folder / "registry")}, "delete": {"enabled": True}}
        settings.write_text(json.dumps({"version": "0.1", "storage": storage, "http": {"addr": f"127.0.0.1:{port}"}}))
        command = _from_debian(DEBIAN_13, _REGISTRY_PACKAGES, "docker-registry", "serve", str(settings))

        def listens() -> bool:
            with self.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        with _started(self.inside(*command), log, listens):
            yield log


@contextmanager
def throwaway_engine(
    *, debian: str = "", mirror: bool = False, packages: bool = False, settings: Mapping[str, Any] | None = None
) -> Iterator[ThrowawayEngine]:
    """An empty engine: this machine's dockerd, or that of the release ``debian`` with the containerd image store.

    With ``mirror`` it asks ``MIRROR`` for Docker Hub's images. With ``packages``, builds and commands reach the package
    registries through a user-mode network, which needs no route or firewall rule on the machine; otherwise there is
    only loopback. ``settings`` go into its daemon.json.
    """
    dockerd = _from_debian(debian, _ENGINE_PACKAGES, "dockerd") if debian else ["dockerd"]
    install({"ip": "iproute2"} | ({"slirp4netns": "slirp4netns"} if packages else {}))
    with _namespaces(_SLIRP_RESOLVER if packages else "127.0.0.1") as (folder, pid), ExitStack() as running:
        if packages:
            running.enter_context(_user_mode_network(pid))
        url = f"unix://{folder}/docker.sock"
        chosen = {
            "data-root": str(folder / "docker"),
            "cgroup-parent": f"/{folder.name}",
            "exec-opts": ["native.cgroupdriver=cgroupfs"],
            "features": {"containerd-snapshotter": True} if debian else {},
            "registry-mirrors": [f"http://{MIRROR}"] if mirror else [],
        }
        hosts = ["unix:///run/docker.sock", url, *(settings or {}).get("hosts", ())]
        (folder / "daemon.json").write_text(json.dumps(chosen | dict(settings or {}) | {"hosts": hosts}))
        variables = [f"{name}={value}" for name, value in (_NO_REGISTRY | {"GOGC": "400"}).items()]
        command = _inside(folder, pid, ["env", *variables, *dockerd, f"--config-file={folder}/daemon.json"])
        running.enter_context(_started(command, folder / "dockerd.log", lambda: _answers(url)))
        with closing(docker.DockerClient(url, version="auto", timeout=int(DEADLINE_S))) as client:
            yield ThrowawayEngine(folder, pid, client)


@contextmanager
def _namespaces(resolver: str) -> Iterator[tuple[Path, int]]:
    """The engine's folder, and the process that holds its namespaces."""
    folder = Path(tempfile.mkdtemp(prefix="sim-engine-", dir=large_temporary_folder()))
    (folder / "resolv.conf").write_text(f"nameserver {resolver}\n")
    with subprocess.Popen(
        ["sh", Path(__file__).with_suffix(".sh"), folder],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        env=os.environ | {"SIM_CACHE": str(cache_folder())},
        start_new_session=True,  # Ctrl-C must not end it before it has cleaned up
    ) as keeper:
        assert keeper.stdout
        pid = keeper.stdout.readline()
        if not pid:
            raise RuntimeError("The engine got no namespaces of its own: see the error above.")
        yield folder, int(pid)


@contextmanager
def _user_mode_network(pid: int) -> Iterator[None]:
    """It ends when its input does."""
    options = ("--configure", "--mtu=65520", "--disable-host-loopback", "--exit-fd=0")
    ready, tell = os.pipe()
    with subprocess.Popen(
        ["slirp4netns", *options, f"--ready-fd={tell}", str(pid), "tap0"],
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        pass_fds=[tell],
    ):
        os.close(tell)
        with os.fdopen(ready, "rb") as answer:
            if not answer.read(1):
                raise RuntimeError("slirp4netns did not start. Is there a /dev/net/tun?")
        yield


@contextmanager
def _started(command: Sequence[str], log: Path, ready: Callable[[], bool]) -> Iterator[None]:
    with (
        log.open("ab") as output,
        subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True
        ) as process,
    ):
        try:
            poll(lambda: process.poll() is not None or ready(), SystemClock(), deadline_s=DEADLINE_S, poll_s=0.1)
            if not ready():
                raise RuntimeError(f"{log.stem} did not start:\n{log.read_text(errors='replace')[-2000:]}")
            yield
        finally:
            with suppress(OSError):
                # Not nsenter itself: its child would be left for the machine's init to reap, and some never do.
                for child in Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split():
                    os.kill(int(child), signal.SIGKILL)


def _inside(folder: Path, pid: int, argv: Sequence[str]) -> list[str]:
    # nsenter's own way to keep the working directory would leave it in the machine's mount namespace.
    entering = f'exec nsenter --target {pid} --mount --net --pid env --chdir="$PWD" "$@"'
    unset = ("--unset=DOCKER_HOST", "--unset=DOCKER_TLS_VERIFY")
    own = ("DOCKER_CONTEXT=default", f"XDG_STATE_HOME={folder}/state")
    return ["sh", "-c", entering, "sh", *unset, *own, *argv]


def _from_debian(suite: str, packages: Sequence[str], *argv: str) -> list[str]:
    root = unpacked(suite, packages)
    return ["unshare", "--mount", "--propagation=unchanged", "sh", "-c", _WITH_USR, str(root), *argv]


def _answers(url: str) -> bool:
    with suppress(DockerException, OSError), closing(docker.DockerClient(url, version="auto")) as client:
        return bool(client.ping())
    return False


def _main() -> int:
    parser = argparse.ArgumentParser(description="Run a command beside an empty Docker engine, then remove the engine.")
    parser.add_argument(
        "--debian", default="", metavar="SUITE", help="that release's engine, with the containerd store"
    )
    parser.add_argument("--mirror", action="store_true", help=f"an empty mirror of Docker Hub at {MIRROR}")
    parser.add_argument("--packages", action="store_true", help="let builds reach the package registries")
    parser.add_argument("command", nargs="+")
    given = parser.parse_args()
    with ExitStack() as stack:
        engine = stack.enter_context(
            throwaway_engine(debian=given.debian, mirror=given.mirror, packages=given.packages)
        )
        if given.mirror:
            stack.enter_context(engine.registry())
        info = engine.client.info()
        sys.stderr.write(
            f"Docker {info['ServerVersion']} ({info['Driver']}) in {engine.folder}, process {engine.pid}\n"
        )
        return subprocess.call(engine.inside(*given.command))


if __name__ == "__main__":
    sys.exit(_main())
