"""The one process of a cluster that stands in for all kubelets, the network plug-in and the operators.

``python -m sim.backends.kubernetes.agent ID`` runs until the cluster is removed. It leaves the pods running when it
ends, and the next agent adopts them.
"""

from __future__ import annotations

import logging
import os
import signal
import sys
import threading
from contextlib import suppress

import docker
from docker.errors import NotFound

from sim.backends.containers import cluster_state
from sim.backends.containers.engine import connect
from sim.backends.kubernetes.agent_context import AgentContext
from sim.backends.kubernetes.agent_process import started_file
from sim.backends.kubernetes.api import KubernetesApi
from sim.backends.kubernetes.cache import Cache
from sim.backends.kubernetes.cluster import Cluster, load_cluster
from sim.backends.kubernetes.control_plane.containers import ControlPlane
from sim.backends.kubernetes.control_plane.programs import API_SERVER
from sim.backends.kubernetes.gitops.start import start_gitops
from sim.backends.kubernetes.network.start import start_network
from sim.backends.kubernetes.node.server import start_node_server
from sim.backends.kubernetes.node.start import start_nodes
from sim.backends.kubernetes.operators.start import start_operators
from sim.backends.kubernetes.readiness import api_unready
from sim.clock import SystemClock
from sim.errors import EXIT_PASS, RigError, SimError
from sim.support.waiting import wait_until

_API_DEADLINE_S = 300.0
_CHECK_S = 1.0
_log = logging.getLogger("sim.backends.kubernetes.agent")


def start_parts(context: AgentContext) -> None:
    """Each part returns once it is started, and goes on in daemon threads."""
    networking = start_network(context)
    start_nodes(context, networking, start_node_server(context))
    start_operators(context)
    start_gitops(context)


def run(cluster: Cluster) -> None:
    lock = cluster_state.lock_as_agent(cluster.id)
    if lock is None:
        raise RigError(f"Cluster {cluster.id} has an agent already.", next_step="sim cluster status")
    stopping = threading.Event()
    for ending in (signal.SIGTERM, signal.SIGINT):
        signal.signal(ending, lambda *_: os._exit(EXIT_PASS))
    api, engine = KubernetesApi(cluster.access), connect()
    threading.Thread(target=_exit_with_api_server, args=(engine, cluster), name="removal", daemon=True).start()
    threading.Thread(target=_exit_with_folder, args=(lock.fileno(), stopping), name="folder", daemon=True).start()
    wait_until(lambda: api_unready(api), "The API server is ready", SystemClock(), deadline_s=_API_DEADLINE_S)
    start_parts(AgentContext(cluster, api, Cache(api, stopping), engine, stopping))
    started_file(cluster).write_text(str(os.getpid()))
    _log.info("started")
    stopping.wait()


def _exit_with_api_server(engine: docker.DockerClient, cluster: Cluster) -> None:
    """Whoever removes the cluster's containers without sim must not find the pods started again."""
    container, clock = ControlPlane(engine, cluster).container(API_SERVER), SystemClock()
    while True:
        with suppress(OSError):  # the engine may be restarting
            with suppress(NotFound):
                engine.api.wait(container, condition="removed")
                engine.api.inspect_container(container)
                continue
            _exit("the API server's container was removed")
        clock.sleep_s(_CHECK_S)


def _exit_with_folder(lock: int, stopping: threading.Event) -> None:
    while os.fstat(lock).st_nlink and not stopping.wait(_CHECK_S):
        pass
    _exit("the cluster's folder was removed")


def _exit(reason: str, code: int = EXIT_PASS) -> None:
    """At once: there is nothing to save, and a thread of a pool must not keep the process alive."""
    _log.info("exiting: %s", reason)
    os._exit(code)


def main() -> None:
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(name)s: %(message)s")
    try:
        run(load_cluster(sys.argv[1]))
    except SimError as error:
        _exit(str(error), error.exit_code)
    except Exception:  # noqa: BLE001 - whatever failed, the process must end
        _log.exception("the agent failed")
        _exit("an internal error", RigError.exit_code)


if __name__ == "__main__":
    main()
