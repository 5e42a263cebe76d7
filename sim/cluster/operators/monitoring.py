"""A stand-in for the Prometheus Operator: real Prometheus and Alertmanager, with the names and labels that it gives.

It has no sidecar that reloads a changed configuration; the pods are replaced instead.
"""

from __future__ import annotations

from collections.abc import Mapping

from sim.cluster.agent_context import AgentContext
from sim.cluster.builders import INSTANCE, container_security, kubernetes_object
from sim.cluster.controller import Controller
from sim.cluster.operators.kinds import ALERTMANAGERS, PROBES, PROMETHEUS_RULES, PROMETHEUSES, SERVICE_MONITORS
from sim.cluster.operators.objects import (
    CHECKSUM,
    checksum,
    data_claim,
    documented_image,
    ready_replicas,
    secret,
    secret_values,
)
from sim.cluster.operators.reconciling import Reconciled, Reconciler
from sim.cluster.operators.scrape_configuration import CONFIGURATION, FOLDER, RULES, Monitored, prometheus_files
from sim.cluster.resources import ENDPOINT_SLICES, SECRETS, SERVICES, STATEFUL_SETS, Object, name_of, namespace_of
from sim.errors import BadInput
from sim.topology.plan.pod_labels import NAME

_PROMETHEUS, _ALERTMANAGER = "prometheus", "alertmanager"
_WEB_PORTS = {_PROMETHEUS: 9090, _ALERTMANAGER: 9093}
_MESH_PORT = 9094
_ALERTMANAGER_FILE = "alertmanager.yaml"


def monitoring_controller(context: AgentContext) -> Controller:
    reconciler = Reconciler(context.api, context.cache)
    store = context.cache.store
    sources = (SERVICE_MONITORS, PROBES, PROMETHEUS_RULES, SERVICES, ENDPOINT_SLICES)

    def outcome(server: Object, objects: list[Object]) -> Reconciled:
        return server_outcome(server, objects, store(STATEFUL_SETS).get(namespace_of(server), name_of(objects[-1])))

    def prometheus(server: Object) -> Reconciled:
        return outcome(server, prometheus_objects(server, Monitored(*(store(source).objects() for source in sources))))

    def alertmanager(server: Object) -> Reconciled:
        files = secret_values(store(SECRETS).get(namespace_of(server), _alertmanager_secret(server)))
        return outcome(server, alertmanager_objects(server, files))

    def reconcile() -> None:
        reconciler.reconcile(PROMETHEUSES, prometheus)
        reconciler.reconcile(ALERTMANAGERS, alertmanager)

    watched = (PROMETHEUSES, ALERTMANAGERS, STATEFUL_SETS, SECRETS, *sources)
    # Long enough that the monitors which are applied together mostly lead to one start of Prometheus.
    return Controller("monitoring", reconcile, [store(resource) for resource in watched], gather_s=2.0)


def server_outcome(server: Object, objects: list[Object], stateful_set: Object | None) -> Reconciled:
    """Returns a server's state, with the conditions of the real operator, which has no ``Ready``."""
    ready = ready_replicas(stateful_set)
    replicas = server["spec"]["replicas"]
    return Reconciled(
        objects,
        ready=ready >= replicas,
        message=f"{ready} of {replicas} pods are ready",
        status={"availableReplicas": ready},
        conditions={"Available": ready >= replicas, "Reconciled": True},
    )


def prometheus_objects(prometheus: Object, monitored: Monitored) -> list[Object]:
    """The StatefulSet comes last."""
    name = f"{_PROMETHEUS}-{name_of(prometheus)}"
    files = prometheus_files(prometheus, monitored)
    arguments = [
        f"--config.file={FOLDER}/{CONFIGURATION}",
        f"--storage.tsdb.path=/{_PROMETHEUS}",
        f"--storage.tsdb.retention.time={prometheus['spec'].get('retention', '24h')}",
    ]
    read_at_start = checksum(files[CONFIGURATION], files[RULES])
    return [secret(name, files), *server_objects(_PROMETHEUS, prometheus, arguments, name, read_at_start)]


def alertmanager_objects(alertmanager: Object, files: Mapping[str, str]) -> list[Object]:
    """Returns the objects of an Alertmanager.

    ``files``: those of its Secret. The StatefulSet comes last. Raises BadInput without a configuration.
    """
    name = _alertmanager_secret(alertmanager)
    spec = alertmanager["spec"]
    if _ALERTMANAGER_FILE not in files:
        raise BadInput(f"There is no Secret {name} with {_ALERTMANAGER_FILE}.")
    pods = [f"{_ALERTMANAGER}-{name_of(alertmanager)}-{number}" for number in range(spec["replicas"])]
    peers = [f"--cluster.peer={pod}.{_governing_service(_ALERTMANAGER, alertmanager)}:{_MESH_PORT}" for pod in pods]
    arguments = [
        f"--config.file=/etc/{_ALERTMANAGER}/config/{_ALERTMANAGER_FILE}",
        f"--storage.path=/{_ALERTMANAGER}",
        f"--data.retention={spec.get('retention', '120h')}",
        *(
            [f"--cluster.listen-address=0.0.0.0:{_MESH_PORT}", *peers]
            if len(pods) > 1
            else ["--cluster.listen-address="]
        ),
    ]
    return server_objects(_ALERTMANAGER, alertmanager, arguments, name, checksum(files[_ALERTMANAGER_FILE]))


def _alertmanager_secret(alertmanager: Object) -> str:
    return str(alertmanager["spec"].get("configSecret", f"{_ALERTMANAGER}-{name_of(alertmanager)}"))


def _governing_service(program: str, server: Object) -> str:
    """The real operator has one for a namespace, which is right for the first server there."""
    return f"{program}-operated" if name_of(server) == program else f"{program}-{name_of(server)}-operated"


def server_objects(
    program: str, server: Object, arguments: list[str], files_secret: str, read_at_start: str
) -> list[Object]:
    spec = server["spec"]
    name = f"{program}-{name_of(server)}"
    port = _WEB_PORTS[program]
    labels = {NAME: program, INSTANCE: name_of(server), program: name_of(server)}
    data = f"{name}-db"
    claim = spec.get("storage", {}).get("volumeClaimTemplate", {}).get("spec")
    container = {
        "name": program,
        "image": spec.get("image", documented_image(program)),
        "command": [program, *arguments, f"--web.listen-address=:{port}"],
        "ports": [{"name": "web", "containerPort": port}],
        "resources": spec.get("resources", {}),
        "readinessProbe": {"httpGet": {"path": "/-/ready", "port": "web"}, "periodSeconds": 5, "timeoutSeconds": 3},
        "securityContext": container_security(read_only_root=True),
        "volumeMounts": [
            {"name": "config", "mountPath": f"/etc/{program}/config", "readOnly": True},
            {"name": data, "mountPath": f"/{program}"},
        ],
    }
    pod = {
        **{field: spec[field] for field in ("securityContext", "serviceAccountName") if field in spec},
        "automountServiceAccountToken": False,
        "containers": [container],
        "volumes": [
            {"name": "config", "secret": {"secretName": files_secret}},
            *([] if claim else [{"name": data, "emptyDir": {}}]),
        ],
    }
    service = _governing_service(program, server)
    headless = {"clusterIP": "None", "publishNotReadyAddresses": True, "ports": [{"name": "web", "port": port}]}
    # Not in the selector, which cannot change on a cluster that was kept.
    of_pods = {**labels, "app.kubernetes.io/managed-by": "prometheus-operator"}
    stateful_set = {
        "serviceName": service,
        "replicas": spec["replicas"],
        "podManagementPolicy": "Parallel",
        "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": of_pods, "annotations": {CHECKSUM: read_at_start}}, "spec": pod},
        **({"volumeClaimTemplates": [data_claim(data, claim)]} if claim else {}),
    }
    return [
        kubernetes_object(
            "Service", "v1", service, labels={f"operated-{program}": "true"}, spec={**headless, "selector": labels}
        ),
        kubernetes_object("StatefulSet", "apps/v1", name, labels=labels, spec=stateful_set),
    ]
