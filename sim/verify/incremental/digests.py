"""Computes a run's inputs. A plain hash would let a report's reader guess a weak password, so each has a key."""

from __future__ import annotations

import hashlib
import hmac
import json
import os
import secrets
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path

import sim
from sim.errors import BadInput
from sim.manifests.discover.clusters import writers_to
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.policies.kinds import decides_elsewhere
from sim.manifests.read.encrypted import generated_password
from sim.manifests.read.objects import Objects, generated_keys
from sim.support.marked_yaml import Plain
from sim.support.object_id import ObjectId
from sim.support.state_folder import state_root
from sim.verify.deployment.adaptations import Supply, adapt
from sim.verify.incremental.relations import Relations, strings_in
from sim.verify.saved.inputs import Inputs, WorkloadInputs
from sim.verify.supplied.authority import generated_texts

KEY_VARIABLE = "SIM_REPORT_KEY"
_KEY_FILE = "report.key"
_MIN_KEY_LENGTH = 32

Images = Mapping[ObjectId, Mapping[str, str]]
"""Workload → container → the id of the image that runs in it; empty for the stand-in."""


@dataclass(frozen=True, slots=True, repr=False)
class Signer:
    """Computes HMACs of values with one key."""

    key: bytes

    @classmethod
    def from_environment(cls) -> Signer | None:
        """The signer with the key in SIM_REPORT_KEY, which machines can share; None if unset. Raises BadInput."""
        key = os.environ.get(KEY_VARIABLE)
        if not key:
            return None
        if len(key) < _MIN_KEY_LENGTH:
            raise BadInput(
                f"{KEY_VARIABLE} has fewer than {_MIN_KEY_LENGTH} characters.", next_step="openssl rand -hex 32"
            )
        return cls(os.fsencode(key))

    @classmethod
    def from_key_file(cls) -> Signer:
        """The signer with the key in the user's key file, which the first run generates."""
        file = state_root().parent / _KEY_FILE
        key = secrets.token_hex(_MIN_KEY_LENGTH).encode()
        with suppress(OSError):  # it is there; or it cannot be kept, and the next run carries nothing over
            file.parent.mkdir(parents=True, exist_ok=True)
            with os.fdopen(os.open(file, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as new:
                new.write(key)
        with suppress(OSError):
            stored_key = file.read_bytes().strip()
            if len(stored_key) >= _MIN_KEY_LENGTH:
                return cls(stored_key)
        return cls(key)

    def __call__(self, *values: object) -> str:
        # Each run has another password and other certificates in what it supplies.
        text = json.dumps(_ordered(values), default=str).replace(generated_password(), "")
        for generated in generated_texts():
            text = text.replace(json.dumps(generated), "")
        return hmac.new(self.key, text.encode(), "sha256").hexdigest()[:32]


def _ordered(value: object) -> object:
    """The value in a canonical form for JSON. YAML's keys need not be strings, and their order means nothing."""
    if isinstance(value, Mapping):
        return {str(key): _ordered(value[key]) for key in sorted(value, key=str)}
    if isinstance(value, set | frozenset):
        return sorted(map(str, value))
    return list(map(_ordered, value)) if isinstance(value, list | tuple) else value


@cache
def code_digest() -> str:
    """The digest of sim's files, with the image recipes: a checkout changes without a new version number."""
    return package_digest(Path(sim.__file__).parent)


def package_digest(package: Path) -> str:
    """The digest of the names and contents of a package's files, without bytecode."""
    digest = hashlib.sha256()
    for folder, folders, files in os.walk(package):
        folders[:] = sorted(set(folders) - {"__pycache__"})
        for file in (Path(folder, name) for name in sorted(files)):
            with suppress(OSError):  # a link to nothing
                digest.update(os.fsencode(file.relative_to(package)) + hashlib.sha256(file.read_bytes()).digest())
    return digest.hexdigest()[:32]


def stable_objects(objects: Objects, again: Objects) -> dict[ObjectId, object]:
    """The objects without the values that change from run to run.

    Those are the ones that sim generates, and the ones that differ in a second reading, as a chart's random ones do.
    """
    return {
        object_id: _common_part(_without_generated(object_id, data), again.get(object_id, data))
        for object_id, data in objects.items()
    }


def _common_part(first: object, second: object) -> object:
    """The first value, with None wherever the second differs."""
    if isinstance(first, Mapping) and isinstance(second, Mapping):
        return {key: _common_part(value, second.get(key, value)) for key, value in first.items()}
    if isinstance(first, list) and isinstance(second, list) and len(first) == len(second):
        return list(map(_common_part, first, second))
    return first if first == second else None


def _without_generated(object_id: ObjectId, data: dict[str, Plain]) -> object:
    """The object without the entries of a Secret that sim has generated."""
    if object_id.kind != "Secret":
        return data
    generated = generated_keys(data)
    secret = dict(data)
    for section in ("data", "stringData"):
        if isinstance(values := data.get(section), dict):
            secret[section] = {key: value for key, value in values.items() if key not in generated}
    return secret


@dataclass(frozen=True, slots=True)
class Digests:
    """Computes the digests of the workloads, of the network and of all that is applied.

    ``objects``: see :func:`stable_objects`. ``parts``: the part of the topology that each workload plays.
    """

    sign: Signer
    relations: Relations
    objects: Mapping[ObjectId, object]
    images: Images
    parts: Mapping[str, str]

    def added_to(self, inputs: Inputs) -> Inputs:
        inventory = self.relations.inventory
        applied = [*adapt(inventory, Supply({})).objects, *(cron_job.id for cron_job in inventory.scheduled)]
        return replace(
            inputs,
            workloads={str(workload): self._workload_inputs(workload) for workload in self.relations.workloads},
            network=self._network_digest(),
            applied=self.sign({object_id: self.objects[object_id] for object_id in applied}),
        )

    def _workload_inputs(self, workload: ObjectId) -> WorkloadInputs:
        """The digests of a workload, which cover its mates and the Jobs that prepare them: it changes with those."""
        relations = self.relations
        mates = relations.mates[workload]
        group = {*mates, *(job for mate in mates for job in relations.jobs_for(mate))}
        used = {object_id for member in group for object_id in relations.objects[member]}
        policies = set(filter(_is_policy, used))
        surroundings = {member: self._surroundings(relations.workloads[member]) for member in group}
        return WorkloadInputs(
            objects=self.sign(self._data_of(used - policies), surroundings),
            policies=self.sign(self._data_of(policies)),
            images=self.sign({member: self.images.get(member) for member in group}),
            needs=tuple(sorted(map(str, relations.needs[workload]))),
        )

    def _data_of(self, object_ids: Iterable[ObjectId]) -> dict[ObjectId, object]:
        return {object_id: self.objects.get(object_id) for object_id in object_ids}

    def _surroundings(self, workload: Workload) -> object:
        """What other objects decide about a workload: where its host names lead, and who writes to its replicas."""
        inventory = self.relations.inventory
        hosts = [host for host in inventory.hosts if host.workload.id == workload.id]
        destinations = [(host.variable, host.in_cluster, host.service.id if host.service else None) for host in hosts]
        perhaps_meant: set[ObjectId] = set()
        if any(host.in_cluster and not host.targets for host in hosts):  # its finding suggests a similar Service
            perhaps_meant = {service.id for service in inventory.services}
        return self.relations.needs[workload.id], destinations, perhaps_meant, self._writers(workload)

    def _writers(self, workload: Workload) -> object:
        """The Services and clients that write to a replicated server."""
        return [
            (writer.service.id, writer.clients)
            for cluster in self.relations.clusters
            if cluster.server.workload.id == workload.id
            for writer in writers_to(cluster.server, self.relations.inventory)
        ]

    def _network_digest(self) -> str:
        """The digest of all that decides which pod reaches which."""
        inventory = self.relations.inventory
        policies = {object_id: data for object_id, data in self.objects.items() if _is_policy(object_id)}
        mentioned = set(strings_in(list(policies.values())))
        namespaces = {namespace: self.objects[namespace] for namespace, _ in inventory.of("Namespace")}
        pods = {
            workload.id: self._network_identity(workload, mentioned)
            for workload in self.relations.workloads.values()
            if workload.replicas and not workload.runs_to_completion
        }
        clients: object = _clients_of_servers(inventory) if self.parts else {}
        return self.sign(policies, namespaces, pods, self.parts, clients)

    def _network_identity(self, workload: Workload, mentioned: set[str]) -> object:
        """A pod's labels and ports. A label that no policy mentions, such as a version, opens and closes nothing."""
        services = self.relations.services_of(workload.id)
        servers = [server for server in self.relations.inventory.servers if server.workload.id == workload.id]
        return (
            {key: value for key, value in workload.labels.items() if key in mentioned},
            [workload.spec.get("hostNetwork"), *(container.spec.get("ports") for container in workload.containers)],
            {(port.protocol, port.target) for service in services for port in service.ports},
            [(server.software, server.port) for server in servers],
        )


def _is_policy(object_id: ObjectId) -> bool:
    return object_id.kind == "NetworkPolicy" or decides_elsewhere(object_id.kind, object_id.group)


def _clients_of_servers(inventory: Inventory) -> set[tuple[ObjectId, ObjectId]]:
    """The pairs of client and server. With a topology, they tell which service a database belongs to."""
    servers = {server.workload.id for server in inventory.servers}
    return {
        (host.workload.id, target.id) for host in inventory.hosts for target in host.targets if target.id in servers
    }
