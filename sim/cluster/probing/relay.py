"""sim's connections to pods and Services. Each is opened by a pod of sim's, and reaches that through a port-forward.

Each port-forward costs the API server a TLS handshake, and takes every byte through it, a kubelet and containerd. So
a cluster that lasts for one run publishes the relay's port instead.
"""

from __future__ import annotations

import queue
import secrets
import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from sim.clock import SystemClock
from sim.cluster import streams
from sim.cluster.drilled import DrilledCluster
from sim.cluster.inspection.pod_status import is_ending, statuses_after_init
from sim.cluster.inspection.readiness import has_condition
from sim.cluster.probing import own_pods
from sim.cluster.probing.containers import source_of
from sim.cluster.probing.in_pod.relay import pass_on
from sim.cluster.resources import DEPLOYMENTS, NETWORK_POLICIES, PODS, Object, name_of
from sim.errors import RigError, SimError
from sim.servers.endpoint import Endpoint
from sim.support.waiting import poll, wait_until
from sim.topology.plan.model import LOOPBACK

_ROLE = "relay"
_PORT = 8123
_READY_S = 180.0
_ANSWER_S = 30.0
_TOO_EARLY = ("error looking up service account", "status unknown for quota")


def ready_pod(cluster: DrilledCluster, role: str) -> Object:
    """Waits for the one of sim's pods with that role. Raises RigError with what Kubernetes says of it."""

    def pods() -> list[Object]:
        found = cluster.api.items(PODS, cluster.home, labelSelector=f"{own_pods.ROLE}={role}")
        return [pod for pod in found if not is_ending(pod)]

    def is_decided(found: list[Object]) -> bool:
        if not found:
            _require_admission(cluster, role)
        return any(has_condition(pod, "Ready") or "ImagePullBackOff" in str(pod["status"]) for pod in found)

    found = poll(pods, SystemClock(), deadline_s=_READY_S, satisfied=is_decided, poll_s=0.5)
    if ready := [pod for pod in found if has_condition(pod, "Ready")]:
        return ready[0]
    states = [status["state"] for pod in found for status in statuses_after_init(pod)]
    raise RigError(
        f"sim's pod {role} in the namespace {cluster.home} did not start.",
        evidence=str(states or [pod["status"].get("conditions") for pod in found] or "no pod was admitted")[:400],
        next_step=f"kubectl -n {cluster.home} get events; if it is the image, --probe-image with one that has Python",
    )


def _require_admission(cluster: DrilledCluster, role: str) -> None:
    for deployment in cluster.api.items(DEPLOYMENTS, cluster.home, labelSelector=f"{own_pods.ROLE}={role}"):
        for condition in deployment.get("status", {}).get("conditions", ()):
            # The controller tries again, and these two pass within moments of a namespace's or an account's creation.
            is_early = any(words in condition.get("message", "") for words in _TOO_EARLY)
            if (condition["type"], condition["status"]) == ("ReplicaFailure", "True") and not is_early:
                raise RigError(
                    f"The namespace {cluster.home} does not admit sim's pod {role}.",
                    evidence=condition["message"][:600],
                    next_step="if it is the pod's user, --probe-user UID; if it is the image, --probe-image REF",
                )


class Relay:
    """Safe to share between threads. With a ``token``, its pod takes connections to a published port."""

    def __init__(self, cluster: DrilledCluster, token: str = "") -> None:
        self._cluster = cluster
        self._greeting = f"{token}\n".encode() if token else b""
        self._published: Endpoint | None = None
        self._pod: Object = {}
        self._lock = threading.Lock()
        self._listeners: dict[tuple[str, int], socket.socket] = {}
        self._idle: queue.SimpleQueue[socket.socket] = queue.SimpleQueue()

    def endpoint(self, address: str, port: int) -> Endpoint:
        """A port on loopback that leads there. Where the other end takes no connection, this one is closed at once."""
        with self._lock:
            if (address, port) not in self._listeners:
                listener = self._listeners[address, port] = socket.create_server((LOOPBACK, 0), backlog=256)
                first = f"join {address} {port}\n".encode()
                threading.Thread(target=self._accept, args=(listener, first), name="relay", daemon=True).start()
            return Endpoint(LOOPBACK, self._listeners[address, port].getsockname()[1])

    def refusal(self, address: str, port: int) -> str:
        """Why that port takes no connection; empty if it does. Raises RigError when the relay itself fails."""
        for _ in range(3):  # a connection that was kept may have ended, and the pod may have been replaced
            try:
                line = self._idle.get_nowait()
            except queue.Empty:
                line = self.line()
            with suppress(OSError), line.makefile("rb") as answers:
                line.sendall(f"try {address} {port}\n".encode())
                if answer := answers.readline():
                    self._idle.put(line)
                    return answer.decode().strip()
            line.close()
            self._cluster.raise_if_stopped()  # the gate closes a connection without a word
            self.find_pod()
        raise RigError(f"sim's pod {name_of(self._pod)} does not answer.", next_step="run it again")

    def line(self) -> socket.socket:
        """A connection of the caller's own to the relay's program. It ends at once if the relay is gone."""
        with suppress(OSError):
            if self._published:
                return self._connect(self._published, b"")
        line, far = socket.socketpair()
        line.settimeout(_ANSWER_S)
        self._forward(far, b"")
        return line

    def find_pod(self) -> None:
        self._pod = ready_pod(self._cluster, _ROLE)
        if self._greeting:
            self._published = self._cluster.endpoint(self._pod["status"]["podIP"], _PORT)

    def _connect(self, published: Endpoint, first: bytes) -> socket.socket:
        line = socket.create_connection((published.host, published.port), _ANSWER_S)
        line.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        line.sendall(self._greeting + first)
        return line

    def _accept(self, listener: socket.socket, first: bytes) -> None:
        with suppress(OSError):
            while True:
                client = listener.accept()[0]
                client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self._forward(client, first)

    def _forward(self, local: socket.socket, first: bytes) -> None:
        def forward() -> None:
            with local, suppress(SimError, OSError):  # the client sees its connection end
                if self._published is None:
                    streams.forward(self._cluster.api, self._pod, _PORT, local, self._greeting + first)
                    return
                with self._connect(self._published, first) as line:
                    line.settimeout(None)
                    upwards = threading.Thread(target=pass_on, args=(local, line), name="to the relay", daemon=True)
                    upwards.start()
                    pass_on(line, local)
                    upwards.join()

        threading.Thread(target=forward, name="port-forward", daemon=True).start()

    def close(self) -> None:
        for listener in self._listeners.values():
            with listener, suppress(OSError):
                listener.shutdown(socket.SHUT_RDWR)
        while not self._idle.empty():
            self._idle.get().close()


@contextmanager
def relay_in(cluster: DrilledCluster) -> Iterator[Relay]:
    """Starts the relay.

    Its objects go with the rest of sim's. It reaches no isolated pod before :func:`admit_clients`.
    """
    program = source_of("sim.cluster.probing.in_pod.relay")
    token = secrets.token_hex() if cluster.capabilities.controls_nodes and not cluster.kept else ""
    spec = own_pods.python_spec(cluster.probe_image, program, str(_PORT), *filter(None, [token]))
    cluster.create(DEPLOYMENTS, own_pods.deployment(_ROLE, cluster.home, spec))
    if cluster.kept:
        poll(lambda: not _has_other_program(cluster, spec), SystemClock(), deadline_s=_READY_S, poll_s=0.2)
    relay = Relay(cluster, token)

    def silence() -> str | None:
        """Says why the relay does not answer yet. Its pod is Ready before its program listens."""
        cluster.raise_if_stopped()
        try:
            return relay.refusal(LOOPBACK, _PORT) or None
        except RigError as error:
            return error.what

    try:
        relay.find_pod()
        wait_until(
            silence, "sim's relay answers", SystemClock(), deadline_s=_READY_S, poll_s=0.5, next_step="run it again"
        )
        yield relay
    finally:
        relay.close()


def _has_other_program(cluster: DrilledCluster, spec: Object) -> bool:
    """Whether the relay of another release is still there. It answers until its rollout ends it, in mid-run."""
    pods = cluster.api.items(PODS, cluster.home, labelSelector=f"{own_pods.ROLE}={_ROLE}")
    lasting = (pod["spec"]["containers"][0] for pod in pods if not is_ending(pod))
    return any(container["command"] != spec["containers"][0]["command"] for container in lasting)


def admit_clients(cluster: DrilledCluster, namespace: str) -> None:
    for policy in own_pods.ways_in(cluster.home, namespace, cluster.api.items(NETWORK_POLICIES, namespace)):
        cluster.create(NETWORK_POLICIES, policy)


def readmit_clients(cluster: DrilledCluster, namespace: str) -> None:
    """After the user's NetworkPolicies have changed, on sim's own cluster. A leftover would isolate open pods."""
    present = cluster.api.items(NETWORK_POLICIES, namespace)
    wanted = {name_of(policy): policy for policy in own_pods.ways_in(cluster.home, namespace, present)}
    for policy in wanted.values():
        cluster.api.apply(NETWORK_POLICIES, policy)
    for name in {name_of(policy) for policy in present if own_pods.is_own(policy)} - wanted.keys():
        cluster.api.delete(NETWORK_POLICIES, namespace, name)
