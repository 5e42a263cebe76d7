"""Lets the pods trust the authority that has signed the supplied servers' certificates."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from pathlib import PurePosixPath

from sim.cluster.resources import Object
from sim.manifests.discover.connections.dependencies import is_program
from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import entries
from sim.manifests.workloads import WORKLOADS
from sim.servers.discovered.container import Container, text_of
from sim.servers.discovered.managed import CLIENTS_AUTHORITY_FILE
from sim.verify.supplied.authority import authority_certificate, java_trust_store
from sim.verify.supplied.described.model import DescribedServer
from sim.verify.supplied.editing import Edits
from sim.verify.supplied.guessing import MANAGED
from sim.verify.supplied.outside import OutsideServer

_NAME = "sim-authority"
"""Of the Secret and its volume."""
_CERTIFICATE = PurePosixPath(CLIENTS_AUTHORITY_FILE)
_TRUST_STORE = _CERTIFICATE.with_name("ca.p12")
_VARIABLES = ("SSL_CERT_FILE", "NODE_EXTRA_CA_CERTS")
"""OpenSSL, Go and .NET read the first."""
_OF_OTHER_CLIENTS = (
    "REQUESTS_CA_BUNDLE",
    "CURL_CA_BUNDLE",
    "AWS_CA_BUNDLE",
    "GIT_SSL_CAINFO",
    "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH",
    "LDAPTLS_CACERT",
)
_JAVA_OPTIONS = "_JAVA_OPTIONS"
"""JAVA_TOOL_OPTIONS would replace that of the image, which often sets the heap's size."""
_MENTIONS_TLS = re.compile(r"(?:ssl|tls)(?!(?:mode)?=(?:false|disable))|rediss:|amqps:|\b5671\b", re.IGNORECASE)
_SSL_ACROSS_WORDS = re.compile(r"[aeo]ss[lL][aeiou]|[AEO]SSL[AEIOU]")
"""One word ends in ss and the next begins with l, as in ``classloader`` and ``addressList``."""


def give_authority(
    servers: Sequence[OutsideServer], described: Sequence[DescribedServer], inventory: Inventory, edits: Edits
) -> None:
    """Changes the pods that name one of the servers; all, for a server that only the settings name.

    Any program may have the host of a described server in its code.
    """
    for workload in inventory.workloads:
        used = [server for server in servers if _may_use(workload, server)]
        with_tls = [each for each in described if each.hosts and each.has_tls and is_program(workload, inventory)]
        if not (used or with_tls) or workload.id.kind not in WORKLOADS or not workload.spec:
            continue
        edits.add(_secret(workload.namespace))
        pod = edits.at(workload.id, *workload.path)
        pod["volumes"] = [*entries(pod.get("volumes")), {"name": _NAME, "secret": {"secretName": _NAME}}]
        for container in workload.containers:
            spec = edits.at(workload.id, *container.path)
            settings = [*(server.settings for server in used), *(server.settings for server in with_tls)]
            ca_files = {entry.ca_file for entry in settings if entry} - {""}
            _mount(spec, {path for path in ca_files if not _replace_in_volume(PurePosixPath(path), container, pod)})
            variables = dict(_variables(workload, used, inventory))
            variables |= dict.fromkeys(_OF_OTHER_CLIENTS if with_tls else (), str(_CERTIFICATE))
            if _may_need_java_trust_store(container, used, is_certain=bool(with_tls)):
                variables[_JAVA_OPTIONS] = f"-Djavax.net.ssl.trustStore={_TRUST_STORE}"
            new = {name: text for name, text in variables.items() if name not in container.variables}
            own = (each for server in used for each in server.connections if each.container is container)
            _set_variables(spec, new | {name: text for each in own for name, text in each.changed_variables.items()})


def _may_use(workload: Workload, server: OutsideServer) -> bool:
    return not server.connections or any(connection.workload.id == workload.id for connection in server.connections)


def _secret(namespace: str) -> Object:
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": _NAME, "namespace": namespace},
        "stringData": {_CERTIFICATE.name: authority_certificate()},
        "data": {_TRUST_STORE.name: java_trust_store()},
    }


def _replace_in_volume(file: PurePosixPath, container: Container, pod: Object) -> bool:
    """Returns whether the file is in a mounted ConfigMap or Secret. Nothing can be mounted over such a one."""
    mount = container.mount_over(str(file))
    if mount is None or mount.sub_path or mount.kind not in {"configMap", "secret", "projected"}:
        return False
    volume = next(volume for volume in pod["volumes"] if volume.get("name") == mount.volume)
    if "projected" not in volume:
        source = volume.pop(mount.kind)
        source["name"] = source.pop("secretName", source.get("name"))
        volume["projected"] = {"defaultMode": source.pop("defaultMode", None), "sources": [{mount.kind: source}]}
    path, sources = str(file.relative_to(mount.path)), volume["projected"]["sources"]
    for source in list(sources):
        holder = next(iter(source.values()), None)
        if holder and holder.get("items"):  # the API server rejects a path that is listed twice
            holder["items"] = [item for item in holder["items"] if item.get("path") != path]
            if not holder["items"]:  # that would mean all of its keys
                sources.remove(source)
    sources.append({"secret": {"name": _NAME, "items": [{"key": _CERTIFICATE.name, "path": path}]}})
    return True


def _mount(spec: Object, ca_files: set[str]) -> None:
    spec["volumeMounts"] = [
        *(mount for mount in entries(spec.get("volumeMounts")) if at(mount, "mountPath") not in ca_files),
        {"name": _NAME, "mountPath": str(_CERTIFICATE.parent), "readOnly": True},
        *({"name": _NAME, "mountPath": path, "subPath": _CERTIFICATE.name} for path in sorted(ca_files)),
    ]


def _variables(workload: Workload, used: Sequence[OutsideServer], inventory: Inventory) -> Iterator[tuple[str, str]]:
    """A driver's own variable would also make it verify the servers in the cluster, which have other authorities."""
    called = {target.id for host in inventory.hosts if host.workload.id == workload.id for target in host.targets}
    in_cluster = {server.kind for server in inventory.servers if server.workload.id in called}
    of_drivers = (MANAGED[each.store.name].authority_variable for each in used if each.store.kind not in in_cluster)
    for name in (*_VARIABLES, *filter(None, of_drivers)):
        yield name, str(_CERTIFICATE)


def _may_need_java_trust_store(container: Container, used: Sequence[OutsideServer], *, is_certain: bool) -> bool:
    """Only on a sign of TLS: a JVM announces the option, which upsets scripts that read its version."""
    values = (*container.words, *container.variables.values(), *container.files.values())
    text = " ".join((*container.variables, *map(text_of, values)))
    text = _SSL_ACROSS_WORDS.sub(" ", text)
    is_wanted = _MENTIONS_TLS.search(text) or any(server.settings and server.settings.tls for server in used)
    is_wanted = is_wanted or any(needs.may_use_tls for server in used for needs in server.needs)
    return (is_certain or bool(is_wanted)) and "trustStore" not in text


def _set_variables(spec: Object, variables: dict[str, str]) -> None:
    """Keeps the order of the user's entries: findings name them by their index, and one may refer to another."""
    new = {name: {"name": name, "value": text.replace("$", "$$")} for name, text in variables.items()}
    written = [new.pop(str(at(entry, "name")), entry) for entry in entries(spec.get("env"))]
    spec["env"] = [*written, *new.values()]
