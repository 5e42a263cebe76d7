"""HTTP load from Locust's workers as pods: it passes through the Service, and grows with the cluster."""

from __future__ import annotations

import csv
from collections.abc import Sequence
from functools import partial

from sim.clock import SystemClock
from sim.cluster.drilled import DrilledCluster
from sim.cluster.probing import own_pods
from sim.cluster.probing.relay import ready_pod
from sim.cluster.resources import NETWORK_POLICIES, NODES, PODS, Object, name_of
from sim.cluster.shared.limits import LOCUST_IMAGE
from sim.errors import RigError
from sim.support.waiting import wait_until
from sim.verify.events.load import LoadFigures
from sim.verify.options import LiveOptions

USERS = 20
"""For each worker."""
_MAX_DEFAULT_WORKERS = 4
"""With ``--deploy`` there is a worker for each node, up to this many."""
_MEASUREMENT_DURATION_S = 10
_POD_COMPLETION_TIMEOUT_S = 300
_SEPARATOR = "\n--- next part ---\n"
_LEADER = "load-leader"
_SPREAD: Object = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "ScheduleAnyway"}
_DEFAULT_LOCUSTFILE = """\
import os
from locust import FastHttpUser, constant_throughput, task

class Visitor(FastHttpUser):
    wait_time = constant_throughput(2)
    network_timeout = connection_timeout = 2

    @task
    def get(self):
        self.client.get(os.environ["SIM_PATH"] or "/", headers={"Host": os.environ["SIM_HOST"]})
"""
# The user's text travels in variables, so that no shell reads it.
_RUN = 'cd /tmp; printenv SIM_LOCUSTFILE > load.py; locust -f load.py --loglevel WARNING "$@" > /dev/null 2> said'
_REPORT = (
    f'for file in load_stats.csv load_failures.csv; do cat $file; printf -- "{_SEPARATOR}"; done; tail -c 400 said'
)


def _default_workers(cluster: DrilledCluster) -> int:
    """How many workers run without ``--workers``.

    One for each node, where the nodes are separate machines and the load reaches only what sim has deployed.
    """
    if cluster.capabilities.deploys_on_foreign_nodes:
        return min(len(cluster.api.items(NODES)), _MAX_DEFAULT_WORKERS)
    return 1


def _pod_manifest(
    namespace: str, role: str, name: str, *, image: str, variables: dict[str, str], script: str, flags: Sequence[str]
) -> Object:
    """A pod that runs the shell script once, with Locust's flags as its arguments."""
    spec = own_pods.pod_spec(
        image,
        ["sh", "-c", script, "sh", *(flag.replace("$", "$$") for flag in flags)],
        env=[{"name": key, "value": value.replace("$", "$$")} for key, value in variables.items()],
        volumeMounts=[{"name": "files", "mountPath": variables["HOME"]}],
    )
    spec |= {
        "restartPolicy": "Never",
        "activeDeadlineSeconds": _POD_COMPLETION_TIMEOUT_S,
        "volumes": [{"name": "files", "emptyDir": {}}],
        "topologySpreadConstraints": [_SPREAD | {"labelSelector": {"matchLabels": {own_pods.ROLE: role}}}],
    }
    return {"metadata": own_pods.named(role, namespace, name), "spec": spec}


def load_from_pods(
    cluster: DrilledCluster, origin: str, host_and_path: tuple[str, str], options: LiveOptions
) -> LoadFigures:
    """Runs Locust's leader and workers as pods, which end by themselves, and returns the figures. Raises RigError.

    ``host_and_path``: the Host header and the path of the requests.
    """
    host, path = host_and_path
    file = options.locustfile
    workers = options.workers or _default_workers(cluster)
    image = options.images.get(LOCUST_IMAGE, LOCUST_IMAGE)
    cluster.image_for(image)
    text = file.read_text(encoding="utf-8", errors="replace") if file else _DEFAULT_LOCUSTFILE
    variables = {"SIM_LOCUSTFILE": text, "SIM_HOST": host, "SIM_PATH": path, "HOME": "/tmp"}  # noqa: S108 - the pod's
    manifest = partial(_pod_manifest, cluster.home, image=image, variables=variables)

    cluster.create(NETWORK_POLICIES, own_pods.way_in(cluster.home, _LEADER, "load"))
    users = (
        "--users",
        str(USERS * workers),
        "--spawn-rate",
        str(USERS * workers),
        "--run-time",
        f"{_MEASUREMENT_DURATION_S}s",
    )
    leader_flags = ("--master", "--headless", "--only-summary", "--expect-workers", str(workers), "--csv", "load")
    target = origin + (path.rstrip("/") if file else "")
    leader_pod = manifest(_LEADER, "", script=f"{_RUN}; {_REPORT}", flags=(*leader_flags, *users, "--host", target))
    leader = cluster.create(PODS, leader_pod)
    address = ready_pod(cluster, _LEADER)["status"]["podIP"]
    for number in range(1, workers + 1):
        worker_pod = manifest("load", f"sim-load-{number}", script=_RUN, flags=("--worker", "--master-host", address))
        cluster.create(PODS, worker_pod)
    log = _final_log(cluster, leader)
    stats, failures, stderr = [*log.split(_SEPARATOR), "", ""][:3]
    what = f"of {file.name}" if file else "that each GET twice a second"
    how = f"{USERS * workers} users {what}, from {workers} pods through the Service"
    return locust_figures(stats, failures, how, stderr)


def _final_log(cluster: DrilledCluster, leader: Object) -> str:
    """Waits until the leader's pod has ended, and returns its log."""

    def why_not_ended() -> str | None:
        cluster.raise_if_stopped()
        phase = (cluster.api.get(PODS, cluster.home, name_of(leader)) or leader)["status"].get("phase")
        return None if phase in {"Succeeded", "Failed"} else f"its pod is {phase}"

    wait_until(why_not_ended, "Locust has ended", SystemClock(), deadline_s=_POD_COMPLETION_TIMEOUT_S, poll_s=1.0)
    return cluster.api.request("GET", PODS.path(cluster.home, name_of(leader), "log")).text


def locust_figures(stats: str, failures: str, how: str, stderr: str) -> LoadFigures:
    """The figures in Locust's two CSV files. Raises RigError with the end of its ``stderr`` if it sent nothing."""
    rows = list(csv.DictReader(stats.splitlines()))
    failure_rows = list(csv.DictReader(failures.splitlines()))
    total = next((row for row in rows if row.get("Name") == "Aggregated" and int(row["Request Count"])), None)
    if total is None:
        raise RigError("Locust sent no request.", evidence=stderr[-400:])
    return LoadFigures(
        how=how,
        duration_s=int(total["Request Count"]) / (float(total["Requests/s"]) or 1.0),
        acknowledged=int(total["Request Count"]) - int(total["Failure Count"]),
        failed=int(total["Failure Count"]),
        p99_s=float(total["99%"]) / 1000,
        message=next((f"{row['Name']}: {row['Error']}" for row in failure_rows), ""),
    )
