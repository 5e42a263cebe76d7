"""Pebble in a namespace of its own, with a client beside it: the internet, as the platform meets it."""

from __future__ import annotations

import base64
import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from sim.cluster.resources import Object, name_of, namespace_of
from sim.documented.servers.acme_server import plan as pebble
from sim.documented.servers.traefik.acme import ACME_SERVER, DIRECTORY_PORT
from sim.scenario import ScenarioContext
from sim.servers.traefik.certificate import issued

from .pods import PYTHON_IMAGE, kubectl, python_in, ready_pods, start
from .scratch import Scratch

VALID_S = 3600
_CLIENT = Path(__file__).with_name("certificate_client.py")


@dataclass(frozen=True, slots=True)
class Authority:
    """``trusted`` has signed the certificate of Pebble's own port, and none that Pebble issues."""

    context: ScenarioContext
    pod: Object
    host: str
    trusted: str

    def issuer(self, name: str) -> Object:
        acme = {
            "server": f"https://{self.host}:{DIRECTORY_PORT}/dir",
            "caBundle": base64.b64encode(self.trusted.encode()).decode(),
            "privateKeySecretRef": {"name": name},
            "solvers": [{"http01": {"ingress": {"ingressClassName": "traefik"}}}],
        }
        return new_object("ClusterIssuer", "cert-manager.io/v1", name, spec={"acme": acme})

    def ask(self, function: str, *arguments: object) -> Any:
        """Calls a function of :mod:`.certificate_client` in the client's container."""
        program = _CLIENT.read_text(encoding="utf-8")
        return json.loads(python_in(self.context, self.pod, program, function, json.dumps(arguments)))

    def root(self) -> str:
        return str(self.ask("download", f"https://localhost:{pebble.MANAGEMENT_PORT}/roots/0", self.trusted))

    def validations(self) -> int:
        """The challenges whose answer Pebble has fetched and accepted."""
        log = kubectl(self.context, "logs", "--namespace", namespace_of(self.pod), name_of(self.pod), ACME_SERVER)
        return log.count("set VALID by completed challenge")


def new_object(kind: str, version: str, name: str, *, namespace: str = "", **fields: Object) -> Object:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": namespace}, **fields}


def start_authority(place: Scratch) -> Authority:
    """It is removed with ``place``."""
    namespace, labels = f"acme-{place.namespace.rpartition('-')[2]}", {"app": ACME_SERVER}
    host = f"{ACME_SERVER}.{namespace}.svc"
    own, trusted = issued(host, "localhost")
    texts = {pebble.CONFIGURATION: pebble.configuration(80, VALID_S), pebble.CERTIFICATE: own}
    by_name = {Path(path).name: text for path, text in texts.items()}
    files = new_object("Secret", "v1", ACME_SERVER, namespace=namespace, stringData=by_name)
    server = {
        "name": ACME_SERVER,
        "image": f"sim/{ACME_SERVER}:latest",
        "command": list(pebble.COMMAND),
        "env": [{"name": name, "value": value} for name, value in pebble.ENVIRONMENT.items()],
        "readinessProbe": {"tcpSocket": {"port": DIRECTORY_PORT}, "periodSeconds": 2},
        "volumeMounts": [{"name": "files", "mountPath": str(Path(pebble.CONFIGURATION).parent)}],
    }
    pod = {
        "containers": [{"name": "client", "image": PYTHON_IMAGE, "command": ["sleep", "infinity"]}, server],
        "volumes": [{"name": "files", "secret": {"secretName": ACME_SERVER}}],
        "terminationGracePeriodSeconds": 1,
    }
    spec = {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}
    deployment = new_object("Deployment", "apps/v1", ACME_SERVER, namespace=namespace, spec=spec)
    ports = {"selector": labels, "ports": [{"port": DIRECTORY_PORT}]}
    service = new_object("Service", "v1", ACME_SERVER, namespace=namespace, spec=ports)
    place.create([new_object("Namespace", "v1", namespace), files, service])
    start(place, [deployment])
    return Authority(place.context, ready_pods(place.context, deployment)[0], host, trusted)
