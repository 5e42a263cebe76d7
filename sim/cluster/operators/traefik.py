"""The ingress controller: real Traefik, installed as by its chart once there is an IngressRoute.

This stand-in for Traefik's own provider writes the routes into a file.
"""

from __future__ import annotations

from collections.abc import Sequence

from sim.cluster.agent_context import AgentContext
from sim.cluster.builders import container_security, kubernetes_object, pod_security
from sim.cluster.controller import Controller
from sim.cluster.operators.kinds import CUSTOM_KINDS, INGRESS_ROUTES, MIDDLEWARES, STAND_IN, TLS_OPTIONS
from sim.cluster.operators.objects import documented_image, ready_replicas, secret
from sim.cluster.operators.reconciling import Reconciled, Reconciler
from sim.cluster.operators.traefik_routes import Routing, dynamic_configuration, problem_of
from sim.cluster.resources import DEPLOYMENTS, ENDPOINT_SLICES, NAMESPACES, SECRETS, SERVICES, Object
from sim.servers.traefik.entry_points import HTTP_PORT, KIND, PING_PATH, PLAIN, SECURE
from sim.support.marked_yaml import dump_yaml
from sim.topology.model import Topology
from sim.topology.plan.pod_labels import NAME, operator_labels

_PORTS = {PLAIN: HTTP_PORT, SECURE: 8443, "metrics": 8080}
_SERVICE_PORTS = {PLAIN: 80, SECURE: 443}
_FOLDER = "/etc/traefik/dynamic"
_USER = 65532
_ARGUMENTS = (
    "--global.checkNewVersion=false",
    "--global.sendAnonymousUsage=false",
    *(f"--entryPoints.{name}.address=:{port}" for name, port in _PORTS.items()),
    *(f"--entryPoints.{name}.asDefault=true" for name in _SERVICE_PORTS),
    "--ping.entryPoint=metrics",
    "--metrics.prometheus.entryPoint=metrics",
    "--accessLog.format=json",
    *(f"--accessLog.fields.headers.names.{name}=keep" for name in ("Traceparent", "User-Agent")),
    "--log.format=json",
    "--log.level=INFO",
    # By default a second change waits for two seconds, in which requests go to pods that have ended.
    "--providers.providersThrottleDuration=100ms",
)
# PHP, which the services are written in, reads X_User as X-User. Traefik before 3.7.12 does not start with this option,
# and which version runs is decided only when a node needs the image.
_ALIASES = " ".join(f"--entryPoints.{name}.http.aliasHeadersStrategy=delete" for name in _SERVICE_PORTS)
_START = f'traefik --help | grep -qi aliasHeadersStrategy && set -- "$@" {_ALIASES}; exec traefik "$@"'


def traefik_controller(context: AgentContext, topology: Topology) -> Controller:
    reconciler = Reconciler(context.api, context.cache)
    store = context.cache.store
    (name, namespace), machine = traefik_location(topology), ",".join(context.cluster.machine_addresses)

    def reconcile() -> None:
        if not reconciler.stands_in(INGRESS_ROUTES):
            return
        routes = reconciler.objects(INGRESS_ROUTES)
        deployment = store(DEPLOYMENTS).get(namespace, name)
        if not routes and (deployment is None or STAND_IN not in deployment["metadata"].get("annotations", {})):
            return
        routing = Routing(
            middlewares=store(MIDDLEWARES).objects(),
            tls_options=store(TLS_OPTIONS).objects(),
            slices=store(ENDPOINT_SLICES).objects(),
            service=store(SERVICES).get,
            secret=store(SECRETS).get,
        )
        for wanted in traefik_objects(name, namespace, dynamic_configuration(routes, routing), machine):
            reconciler.apply(wanted)
        waiting = None if ready_replicas(deployment) else f"No pod of {namespace}/{name} is ready."

        def outcome_of(route: Object) -> Reconciled:
            problem = problem_of(route, routing) or waiting
            return Reconciled((), ready=problem is None, message=problem or f"In the routes of {namespace}/{name}")

        reconciler.reconcile(INGRESS_ROUTES, outcome_of)

    watched = (INGRESS_ROUTES, MIDDLEWARES, TLS_OPTIONS, ENDPOINT_SLICES, SERVICES, SECRETS, DEPLOYMENTS, NAMESPACES)
    return Controller("ingress", reconcile, [store(resource) for resource in watched], gather_s=0.1)


def traefik_location(topology: Topology) -> tuple[str, str]:
    """The name and the namespace of its Deployment and of its LoadBalancer Service, as the policies expect them."""
    ingress = topology.ingress
    return (ingress.controller, ingress.namespace) if ingress else (KIND, KIND)


def traefik_objects(name: str, namespace: str, dynamic: Object, load_balancer: str) -> list[Object]:
    """Returns Traefik's objects, with the routes in a file."""
    volumes = [{"name": "routes", "secret": {"secretName": f"{name}-routes"}}]
    pod = {"automountServiceAccountToken": False, "volumes": volumes}
    objects = traefik_server(name, namespace, load_balancer, [f"--providers.file.directory={_FOLDER}"], pod)
    (container,) = objects[-1]["spec"]["template"]["spec"]["containers"]
    container["volumeMounts"] = [{"name": "routes", "mountPath": _FOLDER, "readOnly": True}]
    # Traefik reads the file as a Go template.
    routes = dump_yaml(dynamic).replace("{{", '{{ "{{" }}')
    objects.insert(1, secret(f"{name}-routes", {"routes.yaml": routes}, namespace=namespace))
    for body in objects:
        body["metadata"]["annotations"] = {STAND_IN: CUSTOM_KINDS[INGRESS_ROUTES].product}
    return objects


def traefik_server(
    name: str, namespace: str, load_balancer: str, providers: Sequence[str], of_pod: Object
) -> list[Object]:
    """The Namespace comes first. The Deployment comes last, and names no number of replicas, so that it can be scaled.

    From the addresses in ``load_balancer``, separated by commas, it takes a client's address in a PROXY header.
    """
    trusted = ",".join(f"{address}/32" for address in load_balancer.split(","))
    trusting = [f"--entryPoints.{port}.proxyProtocol.trustedIPs={trusted}" for port in _SERVICE_PORTS]
    labels = operator_labels(name, "ingress")
    selector = {NAME: name}
    ping = {"httpGet": {"path": PING_PATH, "port": "metrics"}, "timeoutSeconds": 5}
    container = {
        "name": KIND,
        "image": documented_image(KIND),
        "command": ["sh", "-c", _START, "traefik", *_ARGUMENTS, *providers, *(trusting if load_balancer else ())],
        "ports": [{"name": port, "containerPort": number} for port, number in _PORTS.items()],
        "readinessProbe": {**ping, "periodSeconds": 2},
        "securityContext": container_security(read_only_root=True),
    }
    pod = {**of_pod, "securityContext": pod_security(_USER), "containers": [container]}

    def service(service_name: str, kind: str, numbers: dict[str, int]) -> Object:
        ports = [{"name": port, "port": number, "targetPort": port} for port, number in numbers.items()]
        spec = {"type": kind, "selector": selector, "ports": ports}
        return kubernetes_object("Service", "v1", service_name, labels=labels, namespace=namespace, spec=spec)

    spec = {"selector": {"matchLabels": selector}, "template": {"metadata": {"labels": dict(labels)}, "spec": pod}}
    return [
        kubernetes_object("Namespace", "v1", namespace),
        service(name, "LoadBalancer", _SERVICE_PORTS),
        service(f"{name}-metrics", "ClusterIP", {"metrics": _PORTS["metrics"]}),
        kubernetes_object("Deployment", "apps/v1", name, labels=labels, namespace=namespace, spec=spec),
    ]
