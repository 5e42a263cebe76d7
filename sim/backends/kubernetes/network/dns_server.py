"""The cluster's DNS: CoreDNS in a container, behind the Service ``kube-dns``.

The API server is on the machine's loopback address, which no container reaches. So CoreDNS does not watch it, but
serves a zone file that the agent writes. It goes on answering while there is no agent.
"""

from __future__ import annotations

import ipaddress
from contextlib import suppress
from pathlib import Path

from docker.errors import DockerException, NotFound
from requests.exceptions import RequestException

from sim.backends.containers import labels
from sim.backends.kubernetes.agent_context import AgentContext
from sim.backends.kubernetes.control_plane.settings import SYSTEM_CPU_SHARES
from sim.backends.kubernetes.network.resolver import DNS_SERVICE_ADDRESS
from sim.backends.kubernetes.network.services import SERVICE_NAME_LABEL
from sim.backends.kubernetes.network.zone import next_zone, render_records
from sim.backends.kubernetes.resources import ENDPOINT_SLICES, SERVICES
from sim.errors import RigError
from sim.topology.plan.cluster import DNS_POD
from sim.topology.plan.model import LOOPBACK

DNS_SERVICE = "kube-dns"
_HOST = 2
_MOUNTED = "/etc/coredns"
_COREFILE = f""". {{
    errors
    loadbalance
    file {_MOUNTED}/zone {{
        reload 200ms
    }}
}}
"""


class DnsServer:
    def __init__(self, context: AgentContext) -> None:
        self._context = context
        self._folder = context.cluster.folder / "dns"
        self.address = str(ipaddress.ip_network(context.cluster.subnet)[_HOST])
        self.container = labels.container_name(context.cluster.id, DNS_POD.name)

    def publish_service(self) -> None:
        """The Service has no selector, because the server is no Pod of the API."""
        api, namespace = self._context.api, DNS_POD.namespace
        ports = [{"name": port.name, "port": port.port, "protocol": port.protocol.value} for port in DNS_POD.ports]
        metadata = {"namespace": namespace, "name": DNS_SERVICE, "labels": dict(DNS_POD.labels)}
        api.apply(SERVICES, {"metadata": metadata, "spec": {"clusterIP": DNS_SERVICE_ADDRESS, "ports": ports}})
        endpoints = [{"addresses": [self.address], "conditions": {"ready": True}}]
        metadata |= {"labels": {SERVICE_NAME_LABEL: DNS_SERVICE}}
        api.apply(
            ENDPOINT_SLICES, {"metadata": metadata, "addressType": "IPv4", "ports": ports, "endpoints": endpoints}
        )

    def write_zone(self) -> None:
        cache, path = self._context.cache, self._folder / "zone"
        records = render_records(cache.store(SERVICES).objects(), cache.store(ENDPOINT_SLICES).objects())
        zone = next_zone(path.read_text() if path.exists() else "", records)
        if zone is not None:
            _replace(path, zone)

    def start(self) -> None:
        """Start the server, unless an earlier agent's still runs."""
        self._folder.mkdir(exist_ok=True)
        self._folder.chmod(0o755)
        _replace(self._folder / "Corefile", _COREFILE)
        self.write_zone()
        api = self._context.engine.api
        try:
            with suppress(NotFound):
                api.start(self.container)  # no error for one that runs
                return
            api.start(self._create())
        except (DockerException, RequestException) as error:
            raise RigError(
                "The cluster's DNS server could not be started.", evidence=str(error)[:300], next_step="sim doctor"
            ) from error

    def _create(self) -> str:
        api, cluster = self._context.engine.api, self._context.cluster
        options = api.create_host_config(
            network_mode=cluster.network,
            binds={str(self._folder): {"bind": _MOUNTED, "mode": "ro"}},
            dns=[LOOPBACK],
            cpu_shares=SYSTEM_CPU_SHARES,
            read_only=True,
            cap_drop=["ALL"],
            security_opt=["no-new-privileges"],
            sysctls={"net.ipv4.ip_unprivileged_port_start": "0"},
            log_config={"type": "json-file", "config": {"max-size": "1m"}},
        )
        endpoint = api.create_endpoint_config(ipv4_address=self.address)
        made = api.create_container(
            cluster.control_plane_image,
            name=self.container,
            entrypoint=["coredns", "-conf", f"{_MOUNTED}/Corefile"],
            user="65534:65534",
            labels=cluster.labels(),
            host_config=options,
            networking_config=api.create_networking_config({cluster.network: endpoint}),
        )
        return str(made["Id"])


def _replace(path: Path, text: str) -> None:
    """In one step, so that the server never reads half a file."""
    new = path.with_suffix(".new")
    new.write_text(text)
    new.chmod(0o644)
    new.replace(path)
