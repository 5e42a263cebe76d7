"""Finds host names in the pods' configuration that no Service has, or that network policies block."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache, lru_cache

from sim.facts import Facts
from sim.manifests.audit.audited import Audited, members
from sim.manifests.audit.model import AuditRule, Remark, Severity
from sim.manifests.discover.connections.commands import logins_in
from sim.manifests.discover.connections.hosts import host_aliases, hosts_in, resolve
from sim.manifests.discover.connections.spelling import misspelling_of
from sim.manifests.discover.containers import content_of
from sim.manifests.discover.model import Service, Workload
from sim.manifests.read.chart_values import line_at
from sim.manifests.read.manifest_set import FieldPath
from sim.manifests.read.values import mapping
from sim.policies.objects import Direction, NetworkPolicy, Pod, PodPort, PolicyCluster, Protocol
from sim.support.object_id import ObjectId

_QUALIFIED = re.compile(
    r"(?<![\w.$}%*-])((?:[a-z0-9-]{1,63}\.){2,3}svc(?:\.cluster\.local)?)(?![\w-]|\.\w)(?::(\d{1,5})\b)?"
)
_API_SERVER = re.compile(r"kubernetes(?:\.default(?:\.svc(?:\.cluster\.local)?)?)?")
_DNS_PORT = 53
_SEVERAL_HOSTS = 3


@dataclass(frozen=True, slots=True)
class _Use:
    """A host name, and where it is written. ``client`` is None for one in a ConfigMap that no variable comes from.

    ``variable``: the variable or key that has it; empty for a command.
    ``own``: the container asks for this very value, not for a whole ConfigMap that it may share with others.
    """

    subject: ObjectId
    path: FieldPath
    variable: str
    host: str
    port: int | None
    service: Service | None
    in_cluster: bool = True
    client: Workload | None = None
    own: bool = False

    @property
    def what(self) -> str:
        return self.variable or "its command"

    @property
    def facts(self) -> Facts:
        return Facts(variable=self.variable, host=self.host)


@lru_cache(maxsize=1)
def _uses(audited: Audited) -> Sequence[_Use]:
    found = [*_in_variables(audited), *_in_commands(audited)]
    seen = {(use.subject, use.path, use.host) for use in found}
    for known, data in audited.of("ConfigMap"):
        for key, text in mapping(data.get("data")).items():
            for host, port in dict.fromkeys(
                _QUALIFIED.findall(text) if isinstance(text, str) and ".svc" in text else ()
            ):
                if (known, ("data", key), host) not in seen:
                    service = resolve(host, known.created_in, audited.services)
                    found.append(
                        _Use(
                            subject=known,
                            path=("data", key),
                            variable=key,
                            host=host,
                            port=int(port) if port else None,
                            service=service,
                        )
                    )
    found += (use for use in _in_secrets(audited) if (use.subject, use.path, use.host) not in seen)
    return [use for use in found if not _API_SERVER.fullmatch(use.host)]


def _in_secrets(audited: Audited) -> Iterator[_Use]:
    """Yields the hosts in Secrets, also of keys that no pod here reads.

    Only full names: anything else may be part of a password.
    """
    for known, data in audited.of("Secret"):
        for key, text in content_of(known.kind, data).items():
            path = ("stringData" if key in mapping(data.get("stringData")) else "data", key)
            for host, port in (address for address in hosts_in(key, text) if _QUALIFIED.fullmatch(address[0])):
                yield _Use(
                    subject=known,
                    path=path,
                    variable=key,
                    host=host,
                    port=port,
                    service=resolve(host, known.created_in, audited.services),
                )


def _in_variables(audited: Audited) -> Iterator[_Use]:
    for host in audited.inventory.hosts:
        container = next(container for container in host.workload.containers if container.name == host.container)
        listed = members(container.spec, container.path, "env")
        own = next((path for path, variable in listed if variable.get("name") == host.variable), None)
        subject, path = host.workload.id, own or (*container.path, "envFrom")
        if host.source is not None and host.source in audited.objects:
            subject, key = host.source, container.variables[host.variable].key
            path = ("stringData" if key in mapping(audited.objects[subject].get("stringData")) else "data", key)
        yield _Use(
            subject=subject,
            path=path,
            variable=host.variable,
            host=host.host,
            port=host.port,
            service=host.service,
            in_cluster=host.in_cluster,
            client=host.workload,
            own=own is not None,
        )


def _in_commands(audited: Audited) -> Iterator[_Use]:
    """Yields the hosts in commands.

    Only URLs and the hosts of servers' clients, and only of the cluster: a script names many things.
    """
    for workload, container in audited.containers():
        text = " ".join(word.text or "" for word in container.words if word.source is None)
        path = (*container.path, "args" if "://" in str(container.spec.get("args")) else "command")
        written = [(login.host, None) for login in logins_in(container) if login.host in text]
        for host, port in dict.fromkeys((*(hosts_in("", text) if "://" in text else ()), *written)):
            if host in host_aliases(workload):
                continue
            service = resolve(host, workload.namespace, audited.services)
            if service is not None or "." not in host or _QUALIFIED.fullmatch(host):
                yield _Use(
                    subject=workload.id, path=path, variable="", host=host, port=port, service=service, client=workload
                )


def _without_service(audited: Audited) -> Iterator[Remark]:
    strangers = _names_of_other_teams(audited)
    populated = {workload.namespace for workload in audited.pods.workloads} | {
        service.id.created_in for service in audited.inventory.services
    }
    for use in _uses(audited):
        if use.service is not None or not use.in_cluster:
            continue
        parts = use.host.removesuffix(".cluster.local").removesuffix(".svc").split(".")
        name, namespace = (
            parts[-2:] if len(parts) > 1 else (parts[0], (use.client.id if use.client else use.subject).created_in)
        )
        alike = audited.named("Service", name)
        if any(not known.namespace for known in alike.values()) and len(parts) > 1:
            continue  # it goes where it is applied
        if audited.pods.named_by_operator(namespace, name) or (namespace not in populated and not alike):
            continue
        if namespace in alike:
            why = f"Service {name} is not headless and governs no such pod, or leads to a Service that does not exist"
            facts = use.facts
        else:
            why = f"namespace {namespace} has no Service {name}" + (f", but {min(alike)} has" if alike else "")
            facts = replace(use.facts, values=(namespace, *sorted(alike)[:1]))
        services = [service.id for service in audited.inventory.services if service.id.created_in == namespace]
        renamed = next((service for service in services if _was_renamed(service, name, audited)), None)
        if renamed:
            why += f": Kustomize has renamed it to {renamed.name}"
        remark = Remark(
            use.subject,
            f"{use.what} names {use.host}: {why}",
            use.path,
            facts=facts,
            breaks=renamed is not None and use.own,
            expected=not alike and (use.host in strangers or _may_be_of_another_release(use, name, namespace, audited)),
        )
        yield remark if renamed else audited.unless_operated(remark, namespace, name)


def _names_of_other_teams(audited: Audited) -> set[str]:
    """The absent hosts that resemble nothing here, if there are several: then the namespace is shared, as a rule."""
    absent = {use.host for use in _uses(audited) if use.service is None and use.in_cluster}
    if len(absent) < _SEVERAL_HOSTS:
        return set()
    own = {*(name for _, name in audited.services), *(workload.name for workload in audited.pods.workloads)}
    strangers = set()
    for host in absent:
        name = host.partition(".")[0]
        if not any(name in other or other in name for other in own) and not misspelling_of(name, own):
            strangers.add(host)
    return strangers if len(strangers) >= _SEVERAL_HOSTS else set()


def _was_renamed(service: ObjectId, name: str, audited: Audited) -> bool:
    manifest = audited.found.manifests.get(service)
    if manifest is None or manifest.file is None or name == service.name or name not in service.name:
        return False
    return line_at(manifest.locate("metadata", "name")).split() == ["name:", name]


def _may_be_of_another_release(use: _Use, name: str, namespace: str, audited: Audited) -> bool:
    """Whether a chart names it, and nothing here can be meant: no similar name, and no server without a client."""
    if audited.may_be_of_a_dependency(use.subject, name):
        return True
    manifest, inventory = audited.found.manifests.get(use.subject), audited.inventory
    if manifest is None or not (manifest.release or manifest.is_piped):
        return False
    used = {target.id for host in inventory.hosts for target in host.targets}
    if any(server.workload.id not in used and server.workload.namespace == namespace for server in inventory.servers):
        return False
    objects = [*(service.id for service in inventory.services), *(workload.id for workload in inventory.workloads)]
    names = [known.name for known in objects if known.created_in == namespace]
    words = set(name.split("-"))
    is_part = any(words <= set(other.split("-")) or name.endswith(f"-{other}") for other in names)
    return not is_part and not misspelling_of(name, names)


def _wrong_port(audited: Audited) -> Iterator[Remark]:
    for use in _uses(audited):
        service = use.service
        if (
            service is None
            or use.port is None
            or service.headless
            or service.external_name
            or service.id not in audited.objects
        ):
            continue
        numbers = [port.number for port in service.ports]
        if numbers and use.port not in numbers:
            message = (
                f"{use.what} names {use.host}:{use.port}, but that Service has port {', '.join(map(str, numbers))}"
            )
            facts = replace(use.facts, values=tuple(map(str, (use.port, *numbers))))
            yield Remark(use.subject, message, use.path, facts=facts)


def _blocked_connections(audited: Audited) -> Iterator[Remark]:
    isolation = audited.isolation
    for use in _uses(audited) if isolation.policies else ():
        client, address = use.client, use.host if use.port is None else f"{use.host}:{use.port}"
        if client is None:
            continue
        path = use.path if use.subject == client.id else (*client.containers[0].path, "env" if use.own else "envFrom")
        if not use.in_cluster and not isolation.may_leave(client, use.port):
            message = f"{use.what} names {address}, but no egress rule lets its pods leave the cluster"
            facts = replace(use.facts, denied=(Direction.EGRESS.value,), values=(address,))
            yield audited.unless_generated(Remark(client.id, message, path, doubtful=True, facts=facts), client.id)
        if use.service is None:
            continue
        ports = [port for port in use.service.ports if use.port in (None, port.number)]
        targets = [
            workload
            for workload in audited.selecting.get(use.service.id, (None, use.service.workloads))[1]
            if not workload.runs_to_completion
        ]
        tried = [
            (target, use.port if use.service.headless else port.target_in(target))
            for target in targets
            for port in ports
            if port.protocol == "TCP"
        ]
        sides = {isolation.blocked(client, target, port) for target, port in tried}
        if sides and None not in sides:
            target, port_number = tried[0]
            if Direction.EGRESS in sides:
                side = "its egress"
                facts = replace(use.facts, denied=(Direction.EGRESS.value,))
            else:
                side = f"the ingress of {target.id}"
                facts = replace(use.facts, denied=(Direction.INGRESS.value,), referenced=str(target.id))
            message = f"{use.what} names {address}, but no policy allows {side}"
            if port_number:
                message += f" on port {port_number}"
                facts = replace(facts, ports=(port_number,))
            remark = Remark(client.id, message, path, doubtful=not use.own, facts=facts)
            yield audited.unless_generated(remark, client.id if Direction.EGRESS in sides else target.id)


def _dns_blocked(audited: Audited) -> Iterator[Remark]:
    needing = {use.client.id: use.host for use in _uses(audited) if use.client and use.own}

    def serves_dns(workload: Workload) -> bool:
        return any(_DNS_PORT in container.ports for container in workload.containers)

    servers = tuple(
        Pod(workload.name, workload.namespace, workload.labels, ports=(PodPort(_DNS_PORT, Protocol.UDP),))
        for workload in filter(serves_dns, audited.pods.workloads)
    )

    @cache
    def protocol(policies: tuple[NetworkPolicy, ...]) -> Protocol | None:
        from sim.policies.name_resolution import dns_protocol  # noqa: PLC0415 - only a NetworkPolicy needs it

        names = {"kube-system", policies[0].namespace, *(server.namespace for server in servers)}
        namespaces = tuple(audited.namespaces[name] for name in names if name in audited.namespaces)
        return dns_protocol(PolicyCluster(namespaces, servers, policies))

    for workload in audited.pods.workloads:
        isolating = tuple(audited.isolation.isolating(workload, Direction.EGRESS))
        serves = any(_DNS_PORT in container.ports for container in workload.containers)
        if isolating and not serves and protocol(isolating) is not Protocol.UDP:
            how = "allowed only over TCP, not UDP" if protocol(isolating) else "not allowed"
            names = f"{needing[workload.id]} does" if workload.id in needing else "names do"
            message = f"policy {isolating[0].name} isolates it, and DNS is {how}: {names} not resolve"
            facts = Facts.about(isolating[0].name, protocol(isolating), needing.get(workload.id))
            remark = Remark(workload.id, message, doubtful=workload.id not in needing, facts=facts)
            yield audited.unless_generated(remark, workload.id)


RULES = (
    AuditRule(
        "host-blocked",
        Severity.ERROR,
        "NetworkPolicies block a host that a pod is configured to use",
        finds="A pod's configuration has a host name that NetworkPolicies do not let it connect to. It is a warning "
        "if the application may not use the name: one from a whole ConfigMap (`envFrom`) or a script, or one "
        "outside the cluster. So it is if a controller such as Kyverno or Capsule generates more NetworkPolicies.",
        reason="The packets are dropped, so the application sees connection timeouts, and no event points to the "
        "policy.",
        fix="Allow the client's egress and the server's ingress, with the container's port, not the Service's.",
        check=_blocked_connections,
    ),
    AuditRule(
        "dns-blocked",
        Severity.ERROR,
        "NetworkPolicies block DNS",
        finds="A pod is isolated for egress, and no rule allows UDP port 53 to the cluster's DNS. It is a warning "
        "if none of the pod's variables has a host name, or if a controller generates more NetworkPolicies.",
        reason="The first egress policy on a pod also blocks DNS. No name resolves, so even the allowed connections "
        "fail.",
        fix="Allow egress to kube-system on port 53, UDP and TCP.",
        check=_dns_blocked,
    ),
    AuditRule(
        "host-without-service",
        Severity.WARNING,
        "A host name matches no Service",
        finds="A cluster-internal host name matches no Service in the manifests. Names are read from variables, from "
        "URLs and database clients in commands, and, if they contain `.svc`, from every ConfigMap and Secret. It is "
        "an error if Kustomize has renamed the Service that a container's own variable names. It is a note if a chart "
        "or a pipe has the name, and nothing in the manifests can be meant: another release may have it. So it is for "
        "three or more names that resemble nothing in the manifests.",
        reason="Unless the cluster already has that Service, the name does not resolve. A short name resolves only "
        "in the pod's own namespace, and Kustomize does not rename hosts inside values.",
        fix="Use the Service's name after any namePrefix, as NAME.NAMESPACE if it is in another namespace.",
        check=_without_service,
    ),
    AuditRule(
        "host-port-unknown",
        Severity.WARNING,
        "An address has a port that its Service does not have",
        finds="A `host:port` address or URL in the configuration has a port that is not among the ports of that "
        "Service.",
        reason="A Service forwards only its own ports, so connections to any other fail, usually with a timeout.",
        fix="Use the Service's port in the address, not the container's, or add that port to the Service.",
        check=_wrong_port,
    ),
)
