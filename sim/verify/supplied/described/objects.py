"""The objects that run a described server: a StatefulSet, its Service, and the Secrets with what it is given."""

from __future__ import annotations

import base64
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from sim.cluster.probing.containers import PYTHON, source_of
from sim.cluster.probing.in_pod import stub
from sim.cluster.resources import Object
from sim.manifests.compose.part import PlatformPart
from sim.manifests.discover.supplied import (
    ANSWERS,
    BUILT_IMAGES,
    CONTAINER,
    DESCRIBED_AS,
    OUTSIDE_NAMES,
    SUPPLIED_NAMESPACE,
)
from sim.support.wording import counted, listed
from sim.verify.supplied.authority import issue
from sim.verify.supplied.described.answers import packed_answers
from sim.verify.supplied.described.model import DescribedServer
from sim.verify.supplied.described.mounts import FILES_VOLUME, refuse_powers, volumes_of
from sim.verify.supplied.described.ports import Forward, forwards_of, main_port, proxy_arguments, proxy_routes
from sim.verify.supplied.outside import is_address

_PYTHON_IMAGE, _PROXY_IMAGE = "sim/network-tools", "sim/traefik"
_SETUP = "/etc/sim"
_KEY_PAIR, _ANSWERS, _ROUTES = "pair.pem", "answers.json.gz", "routes.yaml"
_LABEL = "sim.local/supplied"
_EXECUTABLE = 0o555
"""Scripts are among the files, and the container may run as anybody."""
_PROBE_TIMES = {"periodSeconds": 1, "timeoutSeconds": 10, "failureThreshold": 60}


@dataclass(frozen=True, slots=True)
class Rendered:
    """``words`` say what runs, for the report."""

    objects: Sequence[Object]
    words: str


def built_image(server: DescribedServer) -> str:
    return BUILT_IMAGES + server.name


def rendered(server: DescribedServer, root: Path) -> Rendered:
    """``root`` is the project's folder. Raises BadInput."""
    return _container_server(server, server.part, root) if server.part else _stub_server(server)


def _stub_server(server: DescribedServer) -> Rendered:
    answers, count = packed_answers(server.settings, server.hosts)
    container = {
        "name": "answers",
        "image": _PYTHON_IMAGE,
        "command": _literal([*PYTHON, source_of(stub.__name__), f"{_SETUP}/{_ANSWERS}", f"{_SETUP}/{_KEY_PAIR}"]),
        "ports": [{"containerPort": stub.PORT}],
        "readinessProbe": {"tcpSocket": {"port": stub.CONTROL_PORT}, **_PROBE_TIMES},
        "volumeMounts": [{"name": "setup", "mountPath": _SETUP}],
    }
    pod = {"containers": [container], "volumes": [_secret_volume("setup", f"{server.name}-setup")]}
    objects = [
        _secret(f"{server.name}-setup", {_ANSWERS: answers, _KEY_PAIR: _key_pair(server)}),
        _service(server, {entrance.port: stub.PORT for entrance in server.entrances}),
        _stateful_set(server, ANSWERS, pod),
    ]
    return Rendered(objects, counted(count, "canned answer"))


def _container_server(server: DescribedServer, part: PlatformPart, root: Path) -> Rendered:
    refuse_powers(part, root)
    forwards, volumes = forwards_of(server), volumes_of(part, root)
    container = _container(server, part, forwards) | {"volumeMounts": volumes.mounts}
    pod: Object = {"containers": [container], "volumes": [{"name": name, "emptyDir": {}} for name in volumes.empty]}
    variables = {name: (variable.text or "").encode() for name, variable in part.variables.items()}
    objects = [_secret(f"{server.name}-env", variables)]
    if volumes.files:
        objects.append(_secret(f"{server.name}-files", volumes.files))
        pod["volumes"].append(_secret_volume(FILES_VOLUME, f"{server.name}-files"))
    words = f"Compose's {part.name}" if server.settings.compose else part.image or "a build"
    if proxied := [forward for forward in forwards if forward.proxy_port]:
        objects.append(_add_proxy(server, proxied, pod))
        words += f", with TLS in front on {listed(str(forward.port) for forward in proxied)}"
    if forwards:
        objects.append(_service(server, {forward.port: forward.proxy_port or forward.own_port for forward in forwards}))
    objects.append(_stateful_set(server, CONTAINER, pod, volumes.claims))
    if unread := (*part.runs.unread, *([f"user {part.runs.user}"] if not _user_of(part) and part.runs.user else [])):
        words += f", without its {listed(unread)}"
    return Rendered(objects, words)


def _container(server: DescribedServer, part: PlatformPart, forwards: Sequence[Forward]) -> Object:
    container: Object = {
        "name": part.label,
        "image": built_image(server) if part.build else part.image,
        "envFrom": [{"secretRef": {"name": f"{server.name}-env"}}],
        "ports": [{"containerPort": port} for port in dict.fromkeys(forward.own_port for forward in forwards)],
    }
    given = {
        "command": _literal(part.command),
        "args": _literal(part.args),
        "workingDir": part.runs.working_dir,
        "securityContext": _user_of(part),
    }
    if part.runs.health_check:
        container["readinessProbe"] = {
            "exec": {"command": list(part.runs.health_check)},
            **_PROBE_TIMES,
            "periodSeconds": 3,
        }
    elif forwards:
        container["readinessProbe"] = {"tcpSocket": {"port": main_port(server) or forwards[0].own_port}, **_PROBE_TIMES}
    return container | {key: value for key, value in given.items() if value}


def _user_of(part: PlatformPart) -> Object:
    """Kubernetes takes only numbers."""
    numbers = part.runs.user.replace("root", "0").split(":")
    if not all(number.isdecimal() for number in numbers):
        return {}
    return dict(zip(("runAsUser", "runAsGroup"), map(int, numbers), strict=False))


def _add_proxy(server: DescribedServer, proxied: list[Forward], pod: Object) -> Object:
    """Returns the Secret with its configuration."""
    pod["containers"].append(
        {
            "name": "sim-tls",
            "image": _PROXY_IMAGE,
            "command": ["traefik", *proxy_arguments(proxied, f"{_SETUP}/{_ROUTES}")],
            "ports": [{"containerPort": forward.proxy_port} for forward in proxied],
            "readinessProbe": {"tcpSocket": {"port": proxied[0].proxy_port}, **_PROBE_TIMES},
            "volumeMounts": [{"name": "setup", "mountPath": _SETUP}],
        }
    )
    pod["volumes"].append(_secret_volume("setup", f"{server.name}-setup"))
    routes = proxy_routes(proxied, f"{_SETUP}/{_KEY_PAIR}", f"{_SETUP}/{_KEY_PAIR}")
    return _secret(f"{server.name}-setup", {_ROUTES: json.dumps(routes).encode(), _KEY_PAIR: _key_pair(server)})


def _key_pair(server: DescribedServer) -> bytes:
    pair = issue(*server.hosts or [server.name])
    return (pair.key + pair.certificate).encode()


def _literal(words: Sequence[str]) -> list[str]:
    """Kubernetes would replace ``$(NAME)`` and ``$$``."""
    return [word.replace("$", "$$") for word in words]


def _object(api_version: str, kind: str, name: str) -> Object:
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name, "namespace": SUPPLIED_NAMESPACE}}


def _secret(name: str, content: Mapping[str, bytes]) -> Object:
    """Text stays readable, so that what sim has generated in it is recognised."""
    texts = {key: value.decode() for key, value in content.items() if value.isascii()}
    data = {key: base64.b64encode(value).decode() for key, value in content.items() if key not in texts}
    return _object("v1", "Secret", name) | {"stringData": texts, "data": data}


def _secret_volume(name: str, secret: str) -> Object:
    return {"name": name, "secret": {"secretName": secret, "defaultMode": _EXECUTABLE}}


def _service(server: DescribedServer, ports: Mapping[int, int]) -> Object:
    service = _object("v1", "Service", server.name)
    service["metadata"]["annotations"] = {OUTSIDE_NAMES: ",".join(server.hosts)}
    service["spec"] = {
        "clusterIP": server.address,
        "externalIPs": list(filter(is_address, server.hosts)),
        "selector": {_LABEL: server.name},
        "ports": [{"name": f"tcp-{port}", "port": port, "targetPort": own} for port, own in ports.items()],
    }
    return service


def _stateful_set(server: DescribedServer, described_as: str, pod: Object, claims: Sequence[str] = ()) -> Object:
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Gi"}}}
    labels = {_LABEL: server.name}
    spec = {
        "serviceName": server.name,
        "podManagementPolicy": "Parallel",  # so that a pod which has never been Ready is replaced after an edit
        "selector": {"matchLabels": labels},
        "template": {
            "metadata": {"labels": labels | {DESCRIBED_AS: described_as}},
            "spec": {"enableServiceLinks": False, "automountServiceAccountToken": False, **pod},
        },
        "volumeClaimTemplates": [{"metadata": {"name": name}, "spec": claim} for name in claims],
    }
    return _object("apps/v1", "StatefulSet", server.name) | {"spec": spec}
