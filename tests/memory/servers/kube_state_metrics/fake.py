"""kube-state-metrics in memory: the stand-in's metrics of the modelled processes."""

from __future__ import annotations

from sim.documented.servers.planning.workloads import owned_pods
from sim.services.alert_sink.kubernetes_objects import kubernetes_objects
from sim.services.alert_sink.pod_state import ContainerState
from sim.services.state_metrics import metrics_page
from tests.memory.servers.model import Model
from tests.memory.servers.scrape import Scrape


def page(scrape: Scrape) -> str:
    processes = scrape.processes
    pods = owned_pods(process.spec for process in processes)
    containers = (
        ContainerState(
            id=process.spec.name,
            namespace=process.spec.namespace,
            pod=pods[process.spec.name].name,
            name=process.spec.app,
            owner_kind=pods[process.spec.name].owner_kind,
            owner=pods[process.spec.name].owner,
            restarts=process.starts - 1,
            running=process.state != "exited",
            ready=process.state == "running",
            memory_limit_bytes=process.memory_limit_bytes,
            cpu_limit_cores=process.cpu_limit_cores,
        )
        for process in processes
    )
    return metrics_page(kubernetes_objects(containers))


MODEL = Model(metrics=page)
