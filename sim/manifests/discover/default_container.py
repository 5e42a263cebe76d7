"""Which of a pod's containers is meant where none is named."""

from __future__ import annotations

import re
from collections.abc import Collection

from sim.manifests.discover.model import ServicePort, Workload
from sim.manifests.discover.servers import servers_of
from sim.servers.discovered.container import Container, parse_image

ANNOTATION = "kubectl.kubernetes.io/default-container"
_SIDECAR = re.compile(r"exporter|metrics|reloader|fluent-?bit|filebeat|promtail")
_PROXY = re.compile(r"proxy|nginx|openresty|envoy|caddy|traefik|varnish|httpd|gatekeeper|bouncer")


def is_known_sidecar(container: Container) -> bool:
    return _is_like(_SIDECAR, container)


def served_container(workload: Workload, ports: Collection[ServicePort]) -> str:
    """The one to which its Services' ``ports`` lead; empty if that says nothing against the first.

    It says nothing where they lead to a proxy in front of the application, or where the pod is a server's.
    """
    own = [container for container in workload.containers if not container.init and not is_known_sidecar(container)]
    if not own or (own[0].ports and not _is_like(_PROXY, own[0])) or any(servers_of(workload, ())):
        return ""
    targets = {port.target_in(workload) for port in ports}
    served = (container for container in own if not targets.isdisjoint(container.ports))
    return next((container.name for container in served if not _is_like(_PROXY, container)), "")


def _is_like(names: re.Pattern[str], container: Container) -> bool:
    return bool(names.search(f"{container.name} {parse_image(container.image).name}"))
