"""A plain user in namespaces of its own, who has only the engine's socket and the ports that it publishes."""

from __future__ import annotations

import ctypes
import os
import socket
import subprocess
import sys
import sysconfig
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path

import psutil
import pytest

import sim
from sim.engine import labels
from sim.engine.connection import find_engine
from sim.engine.images.leftovers import LABEL_TASK
from sim.stacks.sweeping import sweep_all
from sim.support.programs import program_path

_USER = 65534
_PROGRAMS = ("kustomize", "kubectl", "docker-buildx")
"""sim would download them, and the laptop has no network."""
# An overlay opens a folder such as /root to the user, in these namespaces alone.
_BOOT = """
ip link set lo up
hostname laptop
echo 10000 19999 > /proc/sys/net/ipv4/ip_local_port_range
mount -t tmpfs none /sys/fs/cgroup
mount -t tmpfs none /mnt
for closed; do
  mkdir -p "/mnt/$closed/upper" "/mnt/$closed/work"
  mount -t overlay -o "lowerdir=$closed,upperdir=/mnt/$closed/upper,workdir=/mnt/$closed/work" none "$closed"
done
echo ready
cat > /dev/null
exit
"""


def _in_background(work, *arguments):
    thread = threading.Thread(target=work, args=arguments, daemon=True)
    thread.start()
    return thread


def _pass_on(source, target):
    target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    with suppress(OSError):
        while content := source.recv(1 << 16):
            target.sendall(content)
    with suppress(OSError):
        target.shutdown(socket.SHUT_WR)


def _forward(near, port):
    with near, suppress(OSError), socket.create_connection(("127.0.0.1", port)) as far:
        sending = _in_background(_pass_on, near, far)
        _pass_on(far, near)
        sending.join()


def _accept(listener, port):
    with listener, suppress(OSError):
        while True:
            _in_background(_forward, listener.accept()[0], port)


class Laptop:
    """``mounted`` and ``addresses``: what its containers have had of the engine's files, and published ports on."""

    def __init__(self, home, pid, engine_socket, path):
        self.home, self.mounted, self.addresses = home, set(), set()
        self._pid, self._socket, self._path, self._listeners = pid, engine_socket, path, {}

    def command(self, folder):
        """The words before a program."""
        return [
            *("nsenter", f"--target={self._pid}", "--net", "--uts", "--mount", "--pid"),
            *("setpriv", f"--reuid={_USER}", f"--regid={_USER}", f"--groups={self._socket.stat().st_gid}"),
            *("env", "-i", f"--chdir={folder}", f"HOME={self.home}", f"PATH={self._path}", "COLUMNS=80"),
            *(f"DOCKER_HOST=unix://{self._socket}", "LANG=C.UTF-8"),
        ]

    def run(self, script):
        command = [*self.command(self.home), "bash", "-ec", script]
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        assert done.returncode == 0, done.stdout
        assert "Traceback" not in done.stdout, done.stdout
        return done.stdout

    def follow(self, client, events):
        """Forwards each container's ports while it runs, as Docker Desktop does."""
        with ThreadPoolExecutor(1, initializer=self._enter_network) as inside:
            for event in events:
                container = event["Actor"]["ID"]
                if not self._has_started(event["Actor"]["Attributes"]):
                    continue
                self._close(container)
                for port in self._published(client, container) if event["Action"] == "start" else ():
                    with suppress(OSError):
                        listener = inside.submit(socket.create_server, ("127.0.0.1", port), backlog=1024).result()
                        self._listeners.setdefault(container, []).append(listener)
                        _in_background(_accept, listener, port)

    def _has_started(self, of_container):
        """Also the trial of a published port: if that failed, sim's tunnel would take the same ports."""
        is_of_a_stack = of_container.get(labels.STATE, "").startswith(f"{self.home}/")
        return is_of_a_stack or (of_container.get(LABEL_TASK) == "route" and "laptop:" in str(of_container))

    def _enter_network(self):
        with Path(f"/proc/{self._pid}/ns/net").open() as namespace:
            assert ctypes.CDLL(None).setns(namespace.fileno(), 0) == 0

    def _close(self, container):
        for listener in self._listeners.pop(container, ()):
            listener.shutdown(socket.SHUT_RDWR)

    def _published(self, client, container):
        with suppress(OSError):  # it is gone already
            found = client.api.inspect_container(container)
            self.mounted |= {mount["Source"] for mount in found["Mounts"] if mount["Type"] == "bind"}
            for places in (found["NetworkSettings"]["Ports"] or {}).values():
                for place in places or ():
                    self.addresses.add(place["HostIp"])
                    yield int(place["HostPort"])


@contextmanager
def laptop():
    """The images must be present: it has no way to any registry."""
    if sys.platform != "linux" or os.geteuid() != 0:
        pytest.skip("only root on Linux can make the namespaces")
    client, address = find_engine()
    programs = [Path(sysconfig.get_path("scripts")), *(program_path(name).parent for name in _PROGRAMS)]
    needed = [*programs, Path(sys.executable).resolve(), Path(sim.__file__)]
    closed = sorted({folder for path in needed for folder in path.parents if not folder.stat().st_mode & 0o001})
    with ExitStack() as undo:
        home = Path(undo.enter_context(tempfile.TemporaryDirectory(prefix="laptop-")))
        os.chown(home, _USER, _USER)
        own = {"label": f"{labels.STATE}={home}/.local/state/sim/stacks"}
        undo.callback(_sweep, client, own)
        unshare = ["unshare", "--net", "--uts", "--pid", "--mount-proc", "--fork", "bash", "-ec", _BOOT, "boot"]
        boot = undo.enter_context(subprocess.Popen([*unshare, *closed], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert boot.stdout.readline() == b"ready\n"
        path = os.pathsep.join([*map(str, programs), os.defpath])
        made = Laptop(home, psutil.Process(boot.pid).children()[0].pid, address.socket, path)
        events = client.api.events(filters={"type": "container", "event": ["start", "die"]}, decode=True)
        _in_background(made.follow, client, undo.enter_context(closing(events)))
        yield made
        assert made.addresses == {"127.0.0.1"}
        of_the_engine = ("/sys/fs/cgroup/", f"{client.info()['DockerRootDir']}/containers")
        assert [folder for folder in made.mounted if not folder.startswith(of_the_engine)] == []


def _sweep(client, filters):
    """Its watchdogs have ended with its namespaces."""
    sweep_all(client, {network["Labels"][labels.STACK] for network in client.api.networks(filters=filters)})
