"""The cluster that the customer's deployments share: kubectl, the browser's pod, and waits that allow for the load."""

from __future__ import annotations

import json
import os
import secrets
import threading
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from subprocess import CompletedProcess

import docker

from sim.cluster.lifecycle import ClusterSpec, start_cluster
from sim.cluster.nodes.images import prepare_for_nodes
from sim.cluster.running import RunningCluster
from sim.errors import RigError
from sim.topology.load import read_topology_file
from tests.bench.mistakes import browser
from tests.bench.mistakes.applications import Manifest, ensure_image, image_of

_PATIENCE_S = 30.0
_BUSY_SECOND_S = 0.2
"""What a second counts for if the machine has no CPU to spare."""
_MIN_CALM_S = 5.0
_MAX_WAIT_S = 360.0
_SPARE_CORES = 0.3


def _machine_idle_s() -> float:
    """Of all cores since the boot. One that waits for the disk, or that the hypervisor has taken, is not idle."""
    return int(Path("/proc/stat").read_text().split()[4]) / os.sysconf("SC_CLK_TCK")


@dataclass(slots=True)
class SharedCluster:
    """One thread calls ``refresh`` for all. ``calm_s``: for how long the machine has had CPU to spare so far."""

    running: RunningCluster
    pods: Sequence[Manifest] = ()
    is_calm: bool = True
    calm_s: float = 0.0
    awaited_calm_s: float = 0.0
    """A long wait ends only once ``calm_s`` has reached this."""
    closed: threading.Event = field(default_factory=threading.Event)
    _refreshed_s: float = field(default_factory=time.monotonic)
    _idle_s: float = field(default_factory=_machine_idle_s)

    def kubectl(self, *arguments: str, stdin: str = "") -> str:
        """Returns its output. Raises RigError."""
        done = self.running.kubectl(*arguments, stdin=stdin)
        if done.returncode:
            raise RigError(f"kubectl {arguments[0]} has failed.", evidence=done.stderr[-300:])
        return done.stdout

    def create(self, manifests: Sequence[Manifest], *options: str) -> CompletedProcess[str]:
        return self.running.kubectl("create", "-f", "-", *options, stdin="\n".join(map(json.dumps, manifests)))

    def browse(self, **request: object) -> dict[str, str]:
        command = ("python3", "-c", Path(browser.__file__).read_text())
        return json.loads(self.kubectl("exec", "-i", "browser", "--", *command, stdin=json.dumps(request)))

    def refresh(self) -> None:
        """Reads all pods, and the machine's load since the last call."""
        self.pods = json.loads(self.kubectl("get", "--raw", "/api/v1/pods"))["items"]
        elapsed_s = time.monotonic() - self._refreshed_s
        idle_s = _machine_idle_s() - self._idle_s
        self._refreshed_s += elapsed_s
        self._idle_s += idle_s
        self.is_calm = idle_s / elapsed_s >= _SPARE_CORES
        if self.is_calm:
            self.calm_s += elapsed_s

    def lasting_failure(self, attempt: Callable[[], str], max_pause_s: float) -> str:
        """Repeats the attempt until it returns no failure, or until the load cannot explain that failure.

        Raises RigError if the machine stays too busy to tell.
        """
        began_s = time.monotonic()
        calm_before_s = self.calm_s
        while True:
            waited_s = time.monotonic() - began_s
            calm_s = self.calm_s - calm_before_s
            failure = attempt()
            if not failure or has_waited_enough(waited_s, calm_s):
                return failure
            if has_waited_enough(waited_s, _MIN_CALM_S):
                self.awaited_calm_s = max(self.awaited_calm_s, calm_before_s + _MIN_CALM_S)
            if waited_s > _MAX_WAIT_S:
                raise RigError(f"The machine had no CPU to spare for {waited_s:.0f} s.", evidence=failure)
            if self.closed.wait(min(1 + waited_s / 2, max_pause_s)):
                raise RigError("The run has ended.")


def has_waited_enough(waited_s: float, calm_s: float) -> bool:
    return calm_s >= _MIN_CALM_S and calm_s + (waited_s - calm_s) * _BUSY_SECOND_S >= _PATIENCE_S


@contextmanager
def shared_cluster(client: docker.DockerClient, images: Collection[str]) -> Iterator[SharedCluster]:
    """Its node already has the ``images``, so that no wait of a visit includes a pull."""
    ensure_image(client, "shop")  # it has Python, for the browser
    for image in images:
        prepare_for_nodes(client, image, print)
    spec = ClusterSpec(f"mistakes-{secrets.token_hex(3)}", read_topology_file(None).text, nodes=1, metrics=False)
    with start_cluster(client, spec, lambda _: None) as running:
        cluster = SharedCluster(running)
        try:
            cluster.kubectl("wait", "--for=create", "serviceaccount/default", "--timeout=120s")
            pods = {f"pull-{number}": image for number, image in enumerate(images)} | {"browser": image_of("shop")}
            for name, image in pods.items():
                cluster.kubectl("run", name, f"--image={image}", "--command", "--", "sleep", "infinity")
            cluster.kubectl("wait", "--for=condition=Ready", "pods", "--all", "--timeout=280s")
            yield cluster
        finally:
            cluster.closed.set()
