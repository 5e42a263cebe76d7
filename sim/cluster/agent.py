"""A cluster's one process on the machine: its registry, its ports on loopback, its disks and the stand-in operators.

``python -m sim.cluster.agent ID`` runs until the cluster is removed. Without it no container starts.
"""

from __future__ import annotations

import logging
import os
import signal
import sys
import threading
from contextlib import suppress
from functools import partial

import docker
from docker.errors import NotFound

from sim.clock import SystemClock
from sim.cluster.agent_context import AgentContext
from sim.cluster.agent_process import started_file
from sim.cluster.api import KubernetesApi
from sim.cluster.applying import Applier
from sim.cluster.cache import Cache
from sim.cluster.cluster import Cluster, load_cluster
from sim.cluster.control_plane.containers import ControlPlane
from sim.cluster.control_plane.programs import API_SERVER
from sim.cluster.events import Events
from sim.cluster.gitops.start import start_gitops
from sim.cluster.inspection.readiness import api_unready
from sim.cluster.nodes.pulls import serve_pulls
from sim.cluster.nodes.storage import Provisioner
from sim.cluster.nodes.system_objects import system_objects
from sim.cluster.operators.start import start_operators
from sim.cluster.ports.load_balancers import start_load_balancers
from sim.engine.connection import connect
from sim.errors import EXIT_PASS, Refused, RigError, SimError
from sim.stacks.saved import cluster_state
from sim.support.waiting import poll, wait_until

_API_DEADLINE_S = 300.0
_FIRST_WRITES_S = 30.0
_CHECK_S = 1.0
_log = logging.getLogger("sim.cluster.agent")


def start_parts(context: AgentContext) -> None:
    """Starts the agent's parts. Each part returns once it is started, and goes on in daemon threads."""
    events = Events(context.api)
    serve_pulls(context, events)
    _apply_system_objects(context)
    Provisioner(context).start()
    start_load_balancers(context, events)
    start_operators(context)
    start_gitops(context)


def _apply_system_objects(context: AgentContext) -> None:
    applier = Applier(context.api, "sim")
    cluster = context.cluster
    for wanted in system_objects(cluster, (cluster.pki / "ca.crt").read_bytes()):
        # A new API server refuses Services until it has created kube-system and the range of their addresses.
        poll(partial(applier.apply, wanted), SystemClock(), deadline_s=_FIRST_WRITES_S, retry=Refused)


def run(cluster: Cluster) -> None:
    lock = cluster_state.lock_as_agent(cluster.id)
    if lock is None:
        raise RigError(f"Cluster {cluster.id} has an agent already.", next_step="sim cluster status")
    stopping = threading.Event()
    for ending in (signal.SIGTERM, signal.SIGINT):
        signal.signal(ending, lambda *_: os._exit(EXIT_PASS))
    api = KubernetesApi(cluster.context)
    engine = connect()
    threading.Thread(target=_exit_with_api_server, args=(engine, cluster), name="removal", daemon=True).start()
    threading.Thread(target=_exit_with_folder, args=(lock.fileno(), stopping), name="folder", daemon=True).start()
    wait_until(lambda: api_unready(api), "The API server is ready", SystemClock(), deadline_s=_API_DEADLINE_S)
    start_parts(AgentContext(cluster=cluster, api=api, cache=Cache(api, stopping), engine=engine, stopping=stopping))
    started_file(cluster).write_text(str(os.getpid()))
    _log.info("started")
    stopping.wait()


def _exit_with_api_server(engine: docker.DockerClient, cluster: Cluster) -> None:
    """Whoever removes the cluster's containers without sim must not find this process left over."""
    container = ControlPlane(engine, cluster).container(API_SERVER)
    clock = SystemClock()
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
