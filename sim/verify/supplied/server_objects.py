"""The objects that run a supplied server: a StatefulSet with a PVC, its Service, and what sets it up."""

from __future__ import annotations

import base64
import ipaddress
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import PurePosixPath

from cryptography.hazmat.primitives import serialization

from sim.cluster.cluster import SERVICE_SUBNET
from sim.cluster.resources import Object
from sim.errors import BadInput
from sim.manifests.discover.supplied import OUTSIDE_NAMES, SUPPLIED_NAMESPACE
from sim.manifests.read.encrypted import generated_password
from sim.servers.discovered.container import text_of
from sim.servers.discovered.managed import (
    AUTHORITY_FILE,
    CERTIFICATE_FILE,
    DUMP_DIRECTORY,
    KEY_FILE,
    PEM_FILE,
    Order,
    Setup,
)
from sim.support.generated import generated
from sim.support.object_id import ObjectId
from sim.verify.supplied.authority import KeyPair, authority_certificate, issue
from sim.verify.supplied.connections import OutsideConnection
from sim.verify.supplied.given import read_dump
from sim.verify.supplied.guessing import MANAGED
from sim.verify.supplied.outside import OutsideServer, is_address

_FIRST_ADDRESS = 32
"""Kubernetes gives the lowest 256 addresses of the Services' subnet only to those that ask for them."""
_MAX_SERVERS = 200
_DUMP_PART_BYTES = 700_000
_LABEL = "sim.local/supplied"
_PASSWORD = "password"  # noqa: S105 - a key
_TLS_PROXY_IMAGE = "sim/tls-proxy"


@dataclass(frozen=True, slots=True)
class SuppliedServer:
    """``address`` is its Service's. The pods' hostAliases need it before that exists."""

    outside: OutsideServer
    name: str
    address: str

    @property
    def id(self) -> ObjectId:
        return ObjectId(SUPPLIED_NAMESPACE, "StatefulSet", self.name, "apps")

    @property
    def host(self) -> str:
        names = (host for host in self.outside.hosts if not is_address(host))
        return next(names, f"{self.name}.{SUPPLIED_NAMESPACE}.svc.cluster.local")

    @property
    def version(self) -> str:
        settings = self.outside.settings
        return (settings and settings.version) or MANAGED[self.outside.store.name].version

    @property
    def software(self) -> str:
        """With its version, unless its image has no numbered tags."""
        store = self.outside.store
        name = MANAGED[store.name].software or store.title
        return name if self.version == "latest" else f"{name} {self.version}"

    @property
    def renewal(self) -> str:
        """See :attr:`.Setup.renewal`."""
        return MANAGED[self.outside.store.name].setup(self._order()).renewal

    def _order(self) -> Order:
        outside = self.outside
        return Order(
            outside.accounts,
            generated_password(),
            self.version,
            has_dump=bool(outside.settings and outside.settings.load),
            challenged=[each.address.account for each in outside.connections if _insists_on_scram(each)],
            host=self.host,
            client_settings=[each.settings for each in outside.connections],
            hosts=list(dict.fromkeys((*outside.hosts, self.host))),
        )

    def objects(self) -> list[Object]:
        """Raises BadInput for a dump that cannot be loaded."""
        parts, order = self._dump_parts(), self._order()
        setup = MANAGED[self.outside.store.name].setup(order)
        pair = issue(*order.hosts)
        tls = {AUTHORITY_FILE: authority_certificate(), CERTIFICATE_FILE: pair.certificate, KEY_FILE: pair.key}
        if any(PEM_FILE in text for text in (*setup.arguments, *setup.files.values())):
            tls[PEM_FILE] = _in_one_file(pair)
        setup = replace(setup, files={**setup.files, **tls})
        files = {PurePosixPath(path).name: text for path, text in setup.files.items()}
        return [
            self._object("v1", "Secret", self.name)
            | {"stringData": {_PASSWORD: order.administrators_password, **files}},
            *parts,
            self._service(),
            self._stateful_set(setup, [part["metadata"]["name"] for part in parts]),
        ]

    def _object(self, api_version: str, kind: str, name: str) -> Object:
        return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name, "namespace": SUPPLIED_NAMESPACE}}

    def _dump_parts(self) -> list[Object]:
        settings, store = self.outside.settings, self.outside.store
        if settings is None or settings.load is None:
            return []
        if not MANAGED[store.name].loads_sql:
            raise BadInput(f"{settings.place}: {store.title} cannot load SQL.", next_step="remove load, or set kind")
        dump = read_dump(settings.load)
        parts = (dump[start : start + _DUMP_PART_BYTES] for start in range(0, len(dump), _DUMP_PART_BYTES))
        return [
            self._object("v1", "ConfigMap", f"{self.name}-dump-{number}")
            | {"binaryData": {f"part-{number:03}": base64.b64encode(part).decode()}}
            for number, part in enumerate(parts)
        ]

    def _service(self) -> Object:
        outside = self.outside
        service = self._object("v1", "Service", self.name)
        service["metadata"]["annotations"] = {OUTSIDE_NAMES: ",".join(outside.hosts)}
        service["spec"] = {
            "clusterIP": self.address,
            "externalIPs": list(filter(is_address, outside.hosts)),
            "selector": {_LABEL: self.name},
            "ports": [{"name": f"tcp-{port}", "port": port, "targetPort": own} for port, own in outside.ports.items()],
        }
        return service

    def _variable(self, name: str, value: str) -> Object:
        if value == generated_password():
            return {"name": name, "valueFrom": {"secretKeyRef": {"name": self.name, "key": _PASSWORD}}}
        return {"name": name, "value": value}

    def _stateful_set(self, setup: Setup, dump_parts: Sequence[str]) -> Object:
        store, managed = self.outside.store, MANAGED[self.outside.store.name]
        mounts: list[Object] = [{"name": "data", "mountPath": managed.data_path}]
        mounts += ({"name": "setup", "mountPath": path, "subPath": PurePosixPath(path).name} for path in setup.files)
        volumes: list[Object] = [{"name": "setup", "secret": {"secretName": self.name}}]
        if dump_parts:
            mounts.append({"name": "dump", "mountPath": DUMP_DIRECTORY})
            sources = [{"configMap": {"name": name}} for name in dump_parts]
            volumes.append({"name": "dump", "projected": {"sources": sources}})
        container: Object = {
            "name": store.name,
            "image": managed.image.format(version=self.version),
            "args": list(setup.arguments),
            "env": [self._variable(name, value) for name, value in setup.variables.items()],
            "ports": [{"containerPort": store.port}],
            "volumeMounts": mounts,
        }
        if setup.command:
            container["command"] = list(setup.command)
        if setup.web_port:
            container["ports"].append({"name": "web", "containerPort": setup.web_port})
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Gi"}}}
        labels = {_LABEL: self.name}
        pod: Object = {"enableServiceLinks": False, "containers": [container], "volumes": volumes}
        if managed.proxied_tls_port:
            pod["containers"].append(_tls_proxy(managed.proxied_tls_port, store.port))
        if setup.group is not None:
            pod["securityContext"] = {"fsGroup": setup.group}
        if setup.calls_itself:
            pod["hostAliases"] = [{"ip": "127.0.0.1", "hostnames": [self.host]}]
        spec = {
            "serviceName": self.name,
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": pod},
            "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
        }
        return self._object("apps/v1", "StatefulSet", self.name) | {"spec": spec}


def _tls_proxy(port: int, plain_port: int) -> Object:
    """The container that terminates TLS for the server beside it."""
    files = f"cert={CERTIFICATE_FILE},key={KEY_FILE}"
    listen = f"OPENSSL-LISTEN:{port},{files},verify=0,fork,reuseaddr,nodelay,backlog=1024"
    mounts = [
        {"name": "setup", "mountPath": path, "subPath": PurePosixPath(path).name}
        for path in (CERTIFICATE_FILE, KEY_FILE)
    ]
    command = ["socat", listen, f"TCP:127.0.0.1:{plain_port},nodelay"]
    return {"name": "tls", "image": _TLS_PROXY_IMAGE, "command": command, "volumeMounts": mounts}


def _in_one_file(pair: KeyPair) -> str:
    """With the key in PKCS #8, the only form that Java reads. It counts as generated, so no digest depends on it."""

    def convert() -> str:
        key = serialization.load_pem_private_key(pair.key.encode(), None)
        form = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        return pair.certificate + key.private_bytes(*form).decode()

    return generated(f"one file with {pair.certificate}", convert)


def _insists_on_scram(connection: OutsideConnection) -> bool:
    address = connection.address
    binding = address.options.get("channelbinding") or text_of(connection.container.variable("PGCHANNELBINDING"))
    insists = binding.lower() == "require" or "scram" in address.options.get("requireauth", "")
    return insists and bool(address.account.user and address.account.password)


def named_servers(servers: Sequence[OutsideServer]) -> list[SuppliedServer]:
    """Gives each a name and an address. Raises BadInput."""
    if len(servers) > _MAX_SERVERS:
        raise BadInput(
            f"The workloads name {len(servers)} servers outside the cluster, and sim starts at most {_MAX_SERVERS}.",
            next_step="verify a part of the manifests, or pass --steps 1,2",
        )
    supplied: list[SuppliedServer] = []
    for index, server in enumerate(servers):
        number = 1 + sum(earlier.store is server.store for earlier in servers[:index])
        name = f"supplied-{server.store.name}" + (f"-{number}" if number > 1 else "")
        supplied.append(SuppliedServer(server, name, str(ipaddress.ip_network(SERVICE_SUBNET)[_FIRST_ADDRESS + index])))
    return supplied
