"""Looks for a service account's token in every pod as the server admits it, and in the files of running pods."""

from __future__ import annotations

from sim.checks import operations as ops
from sim.cluster.resources import PODS, Object, name_of, namespace_of
from sim.history import Outcome
from sim.scenario import ScenarioContext

from .checks.access import ADMITTED, AUTOMOUNT, RUNNING
from .pods import WORKLOADS, largest_environment, pod_of, python_in, ready_pods, small, start, twin
from .scratch import Scratch, scratch

_WAIT = "import signal; signal.pause()"
_LOOK = "import os; print(os.path.exists('/var/run/secrets/kubernetes.io/serviceaccount/token'))"


def look_for_tokens(context: ScenarioContext) -> None:
    with scratch(context, largest_environment(context.topology)) as place:
        workloads = place.of_kind(*WORKLOADS)
        place.open(map(namespace_of, workloads))
        for workload in workloads:
            _look_as_admitted(place, workload)
        # One pod with an account of its own, and one with its namespace's.
        by_account = {
            "serviceAccountName" in each["spec"]["template"]["spec"]: small(context, each, _WAIT)
            for each in place.of_kind("Deployment")
        }
        control = twin(next(iter(by_account.values())), "with-token")
        control["spec"]["template"]["spec"]["automountServiceAccountToken"] = True
        running = [*by_account.values(), control]
        for deployment in running:
            deployment["spec"]["replicas"] = 1
        start(place, running)
        for deployment in running:
            mounted = python_in(context, ready_pods(context, deployment)[0], _LOOK) != "False"
            _record(place, deployment, RUNNING, AUTOMOUNT if deployment is control else "", mounted=mounted)
        _look_as_admitted(place, control, AUTOMOUNT)


def _look_as_admitted(place: Scratch, workload: Object, control: str = "") -> None:
    """It is the server that adds the token's volume to a pod."""
    path = PODS.path(namespace_of(workload))
    pod = place.context.cluster.api.request("POST", path, pod_of(workload), parameters={"dryRun": "All"}).json()
    sources = [
        source for volume in pod["spec"].get("volumes", ()) for source in volume.get("projected", {}).get("sources", ())
    ]
    _record(place, workload, ADMITTED, control, mounted=any("serviceAccountToken" in source for source in sources))


def _record(place: Scratch, workload: Object, seen: str, control: str, *, mounted: bool) -> None:
    place.context.record(ops.TOKEN_MOUNT, name_of(workload), Outcome.OK, control=control, seen=seen, mounted=mounted)
