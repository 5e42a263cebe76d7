"""Every place that a journey's writes may reach, and the consent that it needs. Pure."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from sim.cluster.shared.consent import ALLOWED, LABEL, Consent
from sim.manifests.discover.connections.possible_addresses import PossibleAddress, service_names
from sim.support.object_id import ObjectId
from sim.support.redaction import GATE
from sim.support.wording import listed
from sim.verify.observers.journeys.path import JourneyPath
from sim.verify.observers.journeys.surroundings import Peer, ServiceName, Surroundings


@dataclass(frozen=True, slots=True)
class WriteDestination:
    """``name`` is what ``--disposable`` takes for it. So are ``other_names``, which may be secret."""

    name: str
    title: str
    evidence: str = ""
    other_names: frozenset[str] = field(default=frozenset(), repr=False)
    is_namespace: bool = False

    def is_allowed_by(self, consent: Consent) -> bool:
        if self.is_namespace and self.name in consent.disposable:
            return True
        return not consent.disposable_elsewhere.isdisjoint({self.name, *self.other_names})


@dataclass(frozen=True, slots=True)
class Refusal:
    """Why a journey is not tried, and what would change that."""

    why: str
    fix: str = ""
    evidence: Sequence[str] = ()


def refusal_of(destinations: Sequence[WriteDestination], consent: Consent) -> Refusal | None:
    """None if all of them are disposable."""
    lacking = [destination for destination in destinations if not destination.is_allowed_by(consent)]
    if not lacking:
        return None
    titles = listed(dict.fromkeys(destination.title for destination in lacking))
    names = dict.fromkeys(destination.name for destination in lacking)
    fix = "If the data there may change: " + " ".join(f"--disposable {shlex.quote(name)}" for name in names)
    if unlabelled := [name for name in names if name in consent.refused]:
        fix = f"sim needs its Role and the label {LABEL}={ALLOWED} in {listed(unlabelled)}. {fix}"
    why = f"sim cannot take its writes back, and {titles} {'is' if len(names) == 1 else 'are'} not disposable"
    evidence = {destination.name: destination.evidence for destination in lacking if destination.evidence}
    return Refusal(why, fix, [f"{name}: {text}" for name, text in evidence.items()])


@dataclass(slots=True)
class _Links:
    """Where some addresses lead. ``stores``: the workloads and hosts among that from which others may take writes."""

    workloads: set[ObjectId] = field(default_factory=set)
    services: set[ServiceName] = field(default_factory=set)
    hosts: set[str] = field(default_factory=set)
    stores: set[ObjectId | str] = field(default_factory=set)
    destinations: list[WriteDestination] = field(default_factory=list)

    def add(self, other: _Links) -> None:
        self.workloads |= other.workloads
        self.services |= other.services
        self.hosts |= other.hosts
        self.stores |= other.stores
        self.destinations += other.destinations


class Reach:
    """Follows writes to all that a workload names, and from a store to all of its other clients."""

    def __init__(self, surroundings: Surroundings) -> None:
        self._surroundings = surroundings
        self._stores = {peer.owner for peer in surroundings.peers if peer.is_store}
        self._links: dict[ObjectId, _Links] = {}
        for peer in surroundings.peers:
            self._links.setdefault(peer.owner, _Links()).add(self._links_of(peer))

    def destinations(self, path: JourneyPath) -> list[WriteDestination]:
        """The namespaces, the hosts, and the settings that sim cannot see through."""
        reached = _Links({ObjectId(workload.created_in, workload.kind, workload.name) for workload in path.workloads})
        for service in sorted(path.services):
            self._follow_service((service.created_in, service.name), "the journey's URL", reached)
        followed: set[ObjectId] = set()
        while pending := sorted(reached.workloads - followed):
            for workload in pending:
                followed.add(workload)
                reached.add(self._links.get(workload, _Links()))
            for service_name in self._unnamed_servers({workload.namespace for workload in pending}):
                self._follow_service(service_name, "an image, perhaps", reached)
            stores = reached.stores | (reached.workloads & self._stores)
            for client, links in self._links.items():
                if not stores.isdisjoint((*links.workloads, *links.hosts)):
                    reached.workloads.add(client)
        namespaces = sorted({workload.namespace for workload in reached.workloads})
        return list(dict.fromkeys((*map(_namespace, namespaces), *reached.destinations)))

    def _unnamed_servers(self, namespaces: set[str]) -> Iterator[ServiceName]:
        """The Services of stores or outside hosts that no setting names, so that an image may."""
        named = {service for links in self._links.values() for service in links.services}
        for service, spec in self._surroundings.services.items():
            if service[0] not in namespaces or service in named or service == ("default", "kubernetes"):
                continue
            stores = self._selected(service) & self._stores
            unnamed = stores.difference(*(links.workloads - {client} for client, links in self._links.items()))
            if unnamed or not spec.get("selector"):
                yield service

    def _links_of(self, peer: Peer) -> _Links:
        links = _Links()
        for source, why in peer.unread.items():
            links.destinations.append(
                _setting(peer, source, f"sim cannot tell what {peer.owner.name} got from it: {why}")
            )
        for address in peer.addresses:
            found = self._resolve(peer, address)
            if address.is_of_a_store:
                found.stores = {*found.hosts, *(() if address.is_only_a_word else found.workloads)}
            links.add(found)
        return links

    def _resolve(self, peer: Peer, address: PossibleAddress) -> _Links:
        links = _Links()
        setting = address.setting
        named_by = f"{setting.origin} of {peer.owner.name}"
        host = peer.host_aliases.get(address.host, address.host)
        if not host:
            links.destinations.append(_setting(peer, setting.origin, "sim cannot tell which server it names"))
        elif not self._follow_inside(host, peer.owner.namespace, named_by, links) and not address.is_only_a_word:
            links.hosts.add(host)
            destination = _outside(host, named_by)
            # Of a Secret, only the host of a URL is shown: any other word may be a part of a password.
            is_secret = setting.from_secret and not address.scheme and not destination.is_namespace
            # A host that is called like a namespace needs a name of its own.
            is_ambiguous = any(host == other.owner.namespace for other in self._surroundings.peers)
            if is_secret or is_ambiguous or GATE.redact(destination.name) != destination.name:
                names = frozenset({host, *destination.other_names})
                destination = _setting(peer, setting.origin, "it names a host that is no Service there", names)
            links.destinations.append(destination)
        return links

    def _follow_inside(self, host: str, namespace: str, named_by: str, links: _Links) -> bool:
        """Follows a host to a Service or a pod that sim sees. Returns whether there is one."""
        services = self._surroundings.services
        matches = [service for service, spec in services.items() if host in spec.get("clusterIPs", ())]
        if not _is_of_another_cluster(host):
            matches += [service for service in service_names(host, namespace) if service in services]
        for service in matches:
            self._follow_service(service, named_by, links)
        owners = {peer.owner for peer in self._surroundings.peers if host in peer.ips}
        links.workloads |= owners
        return bool(matches or owners)

    def _follow_service(self, service: ServiceName, named_by: str, links: _Links) -> None:
        if service in links.services or service not in self._surroundings.services:
            return
        links.services.add(service)
        namespace, name = service
        spec = self._surroundings.services[service]
        links.workloads |= self._selected(service)
        links.destinations.append(_namespace(namespace))
        named_by = f"{named_by}, through the Service {name}"
        external_name = str(spec.get("externalName", "")).lower().rstrip(".")
        hosts = [external_name] if external_name else self._surroundings.endpoints.get(service, ())
        for host in hosts:
            # DNS appends no search domain to an ExternalName.
            may_be_inside = not external_name or ".svc." in host
            if not (may_be_inside and self._follow_inside(host, "", named_by, links)):
                links.hosts.add(host)
                links.destinations.append(_outside(host, named_by))
        if not hosts and not spec.get("selector"):
            evidence = f"named by {named_by}, which has neither a selector nor endpoints yet"
            links.destinations.append(WriteDestination(f"{name}.{namespace}.svc", f"the Service {name}", evidence))

    def _selected(self, service: ServiceName) -> set[ObjectId]:
        selector = self._surroundings.services[service].get("selector")
        peers = (peer for peer in self._surroundings.peers if peer.owner.namespace == service[0])
        return {peer.owner for peer in peers if selector and selector.items() <= peer.labels.items()}


def _is_of_another_cluster(host: str) -> bool:
    """Whether it may be: sim does not know this cluster's domain, unless that is the usual one."""
    return host.partition(".svc.")[2] not in {"", "cluster.local"}


def _namespace(name: str) -> WriteDestination:
    return WriteDestination(name, f"namespace {name}", is_namespace=True)


def _outside(host: str, named_by: str) -> WriteDestination:
    """A host that leads to nothing that sim sees. ``ledger.books`` may be a domain, or in the namespace ``books``."""
    evidence = f"named by {named_by}"
    namespace = "" if _is_of_another_cluster(host) else next((name for name, _ in service_names(host, "")), "")
    if namespace and ".svc." in f"{host}.":
        return WriteDestination(namespace, f"namespace {namespace}", evidence, frozenset({host}), is_namespace=True)
    return WriteDestination(host, f"the host {host}", evidence, frozenset({namespace or host}))


def _setting(peer: Peer, origin: str, evidence: str, other_names: frozenset[str] = frozenset()) -> WriteDestination:
    name = f"{peer.owner.namespace}/{peer.owner.name}:{origin}"
    return WriteDestination(name, f"what {peer.owner.name} reaches by {origin}", evidence, other_names)
