"""Computes a run's inputs. A plain hash would let a report's reader guess a weak password, so each has a key."""

from __future__ import annotations

import hashlib
import hmac
import json
import os
import secrets
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path

import sim
from sim.backends.containers.state import state_root
from sim.errors import BadInput
from sim.manifests.discover.clusters import writers_to
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.read.objects import Objects, generated_keys
from sim.topology.object_id import ObjectId
from sim.topology.policy.kinds import decides_elsewhere
from sim.verify.deployment.adaptations import Supply, adapt
from sim.verify.incremental.relations import Relations, strings_in
from sim.verify.saved.inputs import Inputs, WorkloadInputs

KEY_VARIABLE = "SIM_REPORT_KEY"
_KEY_FILE = "report.key"
_SHORTEST_KEY = 32

Images = Mapping[ObjectId, Mapping[str, str]]
"""Workload → container → the id of the image that runs in it; empty for the stand-in."""


@dataclass(frozen=True, slots=True, repr=False)
class Signer:
    key: bytes

    @classmethod
    def of_variable(cls) -> Signer | None:
        """For several machines. Raises BadInput."""
        given = os.environ.get(KEY_VARIABLE, "")
        if 0 < len(given) < _SHORTEST_KEY:
            raise BadInput(
                f"{KEY_VARIABLE} has fewer than {_SHORTEST_KEY} characters.", next_step="openssl rand -hex 32"
            )
        return cls(os.fsencode(given)) if given else None

    @classmethod
    def of_user(cls) -> Signer:
        """The first run generates the key."""
        file, key = state_root().parent / _KEY_FILE, secrets.token_hex(_SHORTEST_KEY).encode()
        with suppress(OSError):  # it is there; or it cannot be kept, and the next run carries nothing over
            file.parent.mkdir(parents=True, exist_ok=True)
            with os.fdopen(os.open(file, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as new:
                new.write(key)
        with suppress(OSError):
            kept = file.read_bytes().strip()
            key = kept if len(kept) >= _SHORTEST_KEY else key
        return cls(key)

    def __call__(self, *values: object) -> str:
        return hmac.new(self.key, json.dumps(_ordered(values), default=str).encode(), "sha256").hexdigest()[:32]


def _ordered(value: object) -> object:
    """YAML's keys need not be strings, and their order means nothing."""
    if isinstance(value, Mapping):
        return {str(key): _ordered(value[key]) for key in sorted(value, key=str)}
    if isinstance(value, set | frozenset):
        return sorted(map(str, value))
    return list(map(_ordered, value)) if isinstance(value, list | tuple) else value


@cache
def code_digest() -> str:
    """Of every file of sim, its images' recipes too: a checkout changes without a new version number."""
    return package_digest(Path(sim.__file__).parent)


def package_digest(package: Path) -> str:
    """Of the names and contents of a package's files, without bytecode."""
    digest = hashlib.sha256()
    for folder, folders, files in os.walk(package):
        folders[:] = sorted(set(folders) - {"__pycache__"})
        for file in (Path(folder, name) for name in sorted(files)):
            with suppress(OSError):  # a link to nothing
                digest.update(os.fsencode(file.relative_to(package)) + hashlib.sha256(file.read_bytes()).digest())
    return digest.hexdigest()[:32]


def stable_objects(objects: Objects, again: Objects) -> dict[ObjectId, object]:
    """Without the values that sim generates, and those that differ in another reading, as a chart's random ones do."""

    def common(one: object, other: object) -> object:
        if isinstance(one, Mapping) and isinstance(other, Mapping):
            return {key: common(each, other.get(key, each)) for key, each in one.items()}
        if isinstance(one, list) and isinstance(other, list) and len(one) == len(other):
            return list(map(common, one, other))
        return one if one == other else None

    def without_generated(known: ObjectId) -> object:
        data = objects[known]
        keys = generated_keys(data) if known.kind == "Secret" else ()
        return data | {
            part: {key: each for key, each in values.items() if key not in keys}
            for part in ("data", "stringData")
            if isinstance(values := data.get(part), dict)
        }

    return {known: common(without_generated(known), again.get(known, data)) for known, data in objects.items()}


@dataclass(frozen=True, slots=True)
class Digests:
    """``objects``: see :func:`stable_objects`. ``parts``: the part of the topology that each workload plays."""

    sign: Signer
    relations: Relations
    objects: Mapping[ObjectId, object]
    images: Images
    parts: Mapping[str, str]

    def added_to(self, inputs: Inputs) -> Inputs:
        applied = adapt(self.relations.inventory, Supply({})).objects
        return replace(
            inputs,
            workloads={str(known): self._workload(known) for known in self.relations.workloads},
            network=self._network(),
            applied=self.sign({known: self.objects[known] for known in applied}),
        )

    def _workload(self, known: ObjectId) -> WorkloadInputs:
        """A server changes with its replicas and with the Jobs that prepare it."""
        relations = self.relations
        mates = relations.mates[known]
        group = {*mates, *(job for each in mates for job in relations.jobs_for(each))}
        used = {one: self.objects.get(one) for each in group for one in relations.objects[each]}
        policies = {one: used.pop(one) for one in list(used) if _is_policy(one)}
        surroundings = {each: self._surroundings(relations.workloads[each]) for each in group}
        return WorkloadInputs(
            self.sign(used, surroundings),
            self.sign(policies),
            self.sign({each: self.images.get(each) for each in group}),
            tuple(sorted(map(str, relations.needs[known]))),
        )

    def _surroundings(self, workload: Workload) -> object:
        """What other objects decide about it: where its host names lead, and who writes to its replicas."""
        relations, inventory = self.relations, self.relations.inventory
        hosts = [each for each in inventory.hosts if each.workload.id == workload.id]
        is_dangling = any(each.in_cluster and not each.targets for each in hosts)
        own = (each.server for each in relations.clusters if each.server.workload.id == workload.id)
        return (
            relations.needs[workload.id],
            [(each.variable, each.in_cluster, each.service and each.service.id) for each in hosts],
            {each.id for each in inventory.services if is_dangling},  # the finding names one that was perhaps meant
            [(each.service.id, each.clients) for server in own for each in writers_to(server, inventory)],
        )

    def _network(self) -> str:
        """A label that no policy mentions, such as a version, opens and closes nothing."""
        inventory = self.relations.inventory
        policies = {known: data for known, data in self.objects.items() if _is_policy(known)}
        mentioned = set(strings_in(list(policies.values())))
        namespaces = {known: self.objects[known] for known, _ in inventory.of("Namespace")}
        lasting = (each for each in self.relations.workloads.values() if each.replicas and not each.runs_to_completion)
        pods = {
            each.id: (
                {key: value for key, value in each.labels.items() if key in mentioned},
                [each.spec.get("hostNetwork"), *(one.spec.get("ports") for one in each.containers)],
                {(port.protocol, port.target) for one in self.relations.services_of(each.id) for port in one.ports},
                [(one.software, one.port) for one in inventory.servers if one.workload.id == each.id],
            )
            for each in lasting
        }
        return self.sign(policies, namespaces, pods, self.parts, self.parts and _clients_of_servers(inventory))


def _is_policy(known: ObjectId) -> bool:
    return known.kind == "NetworkPolicy" or decides_elsewhere(known.kind, known.group)


def _clients_of_servers(inventory: Inventory) -> set[tuple[ObjectId, ObjectId]]:
    """With a topology, they tell whose a database is."""
    servers = {each.workload.id for each in inventory.servers}
    return {(each.workload.id, one.id) for each in inventory.hosts for one in each.targets if one.id in servers}
