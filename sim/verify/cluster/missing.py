"""What the pods have asked for outside the cluster and did not get: its DNS, nodes and stubs have seen it."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from sim.errors import SimError
from sim.history import Outcome
from sim.manifests.discover.connections.addresses import Address
from sim.manifests.discover.connections.hosts import by_name, host_aliases, is_in_cluster, namespaces_of, resolve
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Service, Workload
from sim.manifests.discover.supplied import MADE_UP_DOMAIN, is_supplied
from sim.support.plain import texts
from sim.support.redaction import GATE
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.stubs import is_stub, unanswered_by
from sim.verify.events import operations as ops
from sim.verify.events.start import Missing
from sim.verify.supplied.described.finding import is_variable
from sim.verify.supplied.described.named_addresses import all_addresses
from sim.verify.supplied.guessing import Clues, guess_kind
from sim.verify.supplied.names import words_of
from sim.verify.supplied.outside import is_unusable

if TYPE_CHECKING:
    from sim.cluster.nodes.attempts import Opened

_NOT_TO_SUPPLY = (f".{MADE_UP_DOMAIN}", ".invalid", "metadata.google.internal")
"""sim's own names, for which the report asks for a value, and what a cloud's SDK tries anywhere."""
_WORD_OF_A_PATH = re.compile(r"[A-Za-z_.-]{0,24}|(?:v|oauth)\d{1,2}(?:\.\d)?(?:(?:alpha|beta)\d?)?|\d{4}-\d\d-\d\d")
_MAX_PER_WORKLOAD = 40


def record_missing(platform: Deployed) -> list[Missing]:
    """Records what is new, and returns all. What cannot be read is noted: no result rests on this list being whole."""
    if not platform.cluster.capabilities.controls_nodes:
        return []
    recorder = platform.recorder.of(ops.STARTS)
    known = [_as_seen(event) for event in Missing.all_in(platform.recorder.history)]
    try:
        for event in _Watch(platform, _programs_by_address(platform)).missing():
            if event not in known and sum(each.target == event.target for each in known) < _MAX_PER_WORKLOAD:
                known.append(event)
                recorder.record(event)
    except SimError as error:
        platform.note(f"sim could not read what the pods have asked for: {error.what}")
    return known


def hosts_missed_by(subject: str, missing: Iterable[Missing]) -> tuple[str, ...]:
    """Those that may explain its failure. A name without dots would not resolve in the user's cluster either."""
    own = (event for event in missing if event.target == subject)
    return tuple(
        dict.fromkeys(each.server for each in own if each.is_supplied or not re.fullmatch("[a-z0-9-]+", each.server))
    )


def _as_seen(event: Missing) -> Missing:
    return replace(event, t_s=0.0, part="")


def _programs_by_address(platform: Deployed) -> dict[str, Workload]:
    return {
        address: program
        for program in platform.programs()
        for pod in platform.view.pods(program)
        if (address := pod["status"].get("podIP"))
    }


@dataclass(frozen=True, slots=True)
class _Watch:
    platform: Deployed
    programs: Mapping[str, Workload]
    """By the addresses of their pods."""

    def missing(self) -> Iterator[Missing]:
        if not self.programs:
            return
        attempts = self.platform.cluster.attempts()
        for source, host in sorted(attempts.unknown_names()):
            if source in self.programs and self._is_outside(host, self.programs[source]):
                yield self._of_host(self.programs[source], Address(host))
        for opened in sorted(attempts.connections()):
            if opened.source in self.programs:
                yield from self._of_connection(self.programs[opened.source], opened)
        for stub in filter(is_stub, self.platform.running()):
            for source, method, path in unanswered_by(self.platform, stub):
                if source in self.programs:
                    event = self._of_entry(self.programs[source], stub)
                    yield replace(event, method=method, path=_as_pattern(path, self.platform.inventory.secrets))

    def _is_outside(self, host: str, program: Workload) -> bool:
        """A Service's name is unknown until it has a pod. Step 4 reports those that the manifests name and lack."""
        inventory = self.platform.inventory
        services = by_name(inventory.services)
        if is_unusable(host) or host.endswith(_NOT_TO_SUPPLY) or resolve(host, program.namespace, services):
            return False
        if host in host_aliases(program) or any(each.in_cluster and each.host == host for each in inventory.hosts):
            return False
        if "." not in host:
            return not host.startswith(program.name)  # its pod's own name
        return not is_in_cluster(host, services, namespaces_of(inventory.objects))

    def _of_connection(self, program: Workload, opened: Opened) -> Iterator[Missing]:
        service = self._supplied_service_at(opened.address)
        if service and opened.port not in {port.number for port in service.ports}:
            yield replace(self._of_entry(program, service.workloads[0]), port=opened.port)
        elif not service and not is_unusable(opened.address) and not self._is_a_services(opened.address):
            yield self._of_host(program, Address(opened.address, opened.port))

    def _supplied_service_at(self, address: str) -> Service | None:
        inventory = self.platform.inventory
        for service in (service for service in inventory.services if is_supplied(service.id) and service.workloads):
            if address in {at(inventory.objects[service.id], "spec", "clusterIP"), *service.outside_names}:
                return service
        return None

    def _is_a_services(self, address: str) -> bool:
        return any(
            address in texts(at(body, "spec", "externalIPs")) for _, body in self.platform.inventory.of("Service")
        )

    def _of_entry(self, program: Workload, server: Workload) -> Missing:
        entry = self.platform.supplies.entry_of.get(server.id, server.name)
        return Missing(target=str(program.id), outcome=Outcome.FAILED, server=entry, is_supplied=True)

    def _of_host(self, program: Workload, asked: Address) -> Missing:
        """Its configuration may have the port and the scheme. A host that a Secret has is named by that variable."""
        variable, address, is_secret = "", asked, False
        for container in program.containers:
            for name, named in all_addresses(container):
                if named.host == asked.host and not variable:
                    variable, address = name, replace(named, port=asked.port or named.port)
                    is_secret = bool(name) and container.variables[name].from_secret
        guess = guess_kind(Clues(prefix=words_of(variable), port=address.port, host=address.host))
        return Missing(
            target=str(program.id),
            outcome=Outcome.FAILED,
            server=variable if is_secret and is_variable(variable) else GATE.redact(asked.host),
            port=address.port,
            scheme=address.scheme,
            kind=guess.store.name if guess and guess.is_named and not address.scheme.startswith("http") else "",
            compose=self.platform.supplies.compose_service_for(asked.host, variable, address.port),
        )


def _as_pattern(path: str, secrets: Iterable[str]) -> str:
    """A webhook's path is its password."""
    urls = [secret for secret in secrets if "://" in secret and "\n" not in secret]
    segments, pattern = path.split("/"), []
    for count, segment in enumerate(segments, 1):
        is_of_a_secret_url = count > 2 and any("/".join(segments[:count]) in url for url in urls)
        is_hidden = is_of_a_secret_url or GATE.knows(segment) or not _WORD_OF_A_PATH.fullmatch(segment)
        pattern.append("*" if is_hidden else segment)
    return GATE.redact("/".join(pattern))
