"""The seeded order of the candidates, and which of them fill the quotas."""

from __future__ import annotations

import hashlib
import json
import random
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum

from tests.bench.mistakes.applications import Manifest, deployable, healthy_manifests, workloads_in
from tests.bench.mistakes.changes import Change, FieldPath, Fields


class Outcome(StrEnum):
    BROKEN_READY = "broken, all pods Ready"
    BROKEN_NOT_READY = "broken, a pod not Ready"
    HARMLESS = "harmless"
    UNDECIDED = "the customer could not decide"
    INVALID = "rejected by the API server"
    NOT_DEPLOYED = "not deployed"

    @property
    def is_broken(self) -> bool:
        return self in {Outcome.BROKEN_READY, Outcome.BROKEN_NOT_READY}


@dataclass(frozen=True, slots=True)
class Decision:
    """What the customer has found. ``step_1_rejects`` is asked only where it matters to a quota."""

    outcome: Outcome
    evidence: str = ""
    step_1_rejects: bool = False
    never_worked: bool = False

    @property
    def never_started(self) -> bool:
        return self.never_worked and self.outcome is Outcome.BROKEN_NOT_READY

    def __str__(self) -> str:
        return f"{self.outcome}; step 1 rejects it" if self.step_1_rejects else self.outcome.value


@dataclass(frozen=True, slots=True)
class Stratum:
    """The fields below one of the ``keys``, or in an object of such a kind. ``weight``: its share of the draws.

    ``tops_up``: the kinds of broken deployment for which it is still drawn after the first round.
    """

    weight: int
    keys: tuple[str, ...]
    tops_up: tuple[Outcome, ...] = ()


_EITHER = (Outcome.BROKEN_READY, Outcome.BROKEN_NOT_READY)
STRATA = {
    "names": Stratum(1, ("metadata", "serviceName", "secretKeyRef")),
    "settings": Stratum(6, ("env", "ConfigMap", "Secret"), _EITHER),
    "commands": Stratum(2, ("command", "args", "image"), (Outcome.BROKEN_NOT_READY,)),
    "network": Stratum(4, ("Service", "Ingress", "NetworkPolicy"), (Outcome.BROKEN_READY,)),
    "storage": Stratum(2, ("volumeMounts", "volumes"), _EITHER),
    "probes": Stratum(3, ("startupProbe", "readinessProbe", "livenessProbe", "lifecycle")),
    "others": Stratum(3, ("spec",)),
}
"""A field belongs to the first that it fits."""


@dataclass(frozen=True, slots=True)
class Candidate:
    """A deployment with one change, or a control. Its ``name`` is its namespace too."""

    name: str
    application: str
    manifests: Sequence[Manifest]
    change: str = "unchanged"
    stratum: str = ""
    position: int = 0

    @property
    def pod_count(self) -> int:
        return sum(workload["spec"].get("replicas", 1) for workload in workloads_in(self.manifests))

    def images(self) -> Iterator[str]:
        for workload in workloads_in(self.deployable()):
            yield from (container["image"] for container in workload["spec"]["template"]["spec"]["containers"])

    def deployable(self) -> list[Manifest]:
        return deployable(self.application, self.manifests, self.name)


def control_of(application: str) -> Candidate:
    return Candidate(f"{application}-control", application, healthy_manifests(application))


def draw(seed: int, applications: Iterable[str]) -> list[Candidate]:
    """All candidates. Each draw chooses a stratum, an application, and then a field with a kind of change."""
    chance = random.Random(seed)  # noqa: S311 - it must be repeatable
    fields = {application: Fields(healthy_manifests(application)) for application in sorted(applications)}
    left: dict[str, dict[str, list[list[Change]]]] = {stratum: defaultdict(list) for stratum in STRATA}
    for application, own in fields.items():
        for path in own.paths:
            left[_stratum_of(application, path)][application] += own.changes_of(path)
    drawn: dict[str, Candidate] = {}
    while strata := [stratum for stratum in STRATA if any(left[stratum].values())]:
        (stratum,) = chance.choices(strata, [STRATA[name].weight for name in strata])
        application = chance.choice([name for name, kinds in left[stratum].items() if kinds])
        kinds = left[stratum][application]
        change = chance.choice(chance.choice(kinds))
        kinds[:] = [changes for changes in kinds if changes[0].path != change.path]  # each field is changed once
        manifests = fields[application].changed(change)
        # Named by its content, so that a kept decision is never taken for that of other manifests.
        name = f"{application}-{hashlib.sha256(json.dumps(manifests).encode()).hexdigest()[:6]}"
        description = fields[application].describe(change)
        drawn.setdefault(name, Candidate(name, application, manifests, description, stratum, position=len(drawn)))
    return list(drawn.values())


def _stratum_of(application: str, path: FieldPath) -> str:
    keys = {healthy_manifests(application)[path[0]]["kind"], *path}
    return next(name for name, stratum in STRATA.items() if keys.intersection(stratum.keys))


@dataclass(frozen=True, slots=True)
class Quotas:
    """Each takes the first candidates that suit it, so the sample does not depend on which visit ends first."""

    broken: int
    harmless: int

    @property
    def sizes(self) -> dict[Outcome, int]:
        return {
            Outcome.BROKEN_READY: self.broken - self.broken // 2,
            Outcome.BROKEN_NOT_READY: self.broken // 2,
            Outcome.HARMLESS: self.harmless,
        }

    def fill(self, drawn: Sequence[Candidate], decisions: Mapping[str, Decision]) -> dict[Outcome, list[Candidate]]:
        sample: dict[Outcome, list[Candidate]] = {outcome: [] for outcome in self.sizes}
        for candidate in drawn:
            decision = decisions.get(candidate.name)
            if decision and not decision.step_1_rejects and decision.outcome in self.open_to(candidate, sample):
                sample[decision.outcome].append(candidate)
        return sample

    def open_to(self, candidate: Candidate, sample: Mapping[Outcome, Sequence[Candidate]]) -> set[Outcome]:
        """The quotas that would take it, given the ``sample`` of the candidates before it."""
        unfilled = {outcome for outcome, size in self.sizes.items() if len(sample[outcome]) < size}
        is_in_first_round = candidate.position < 2 * (self.broken + self.harmless)
        return unfilled if is_in_first_round else unfilled & {Outcome.HARMLESS, *STRATA[candidate.stratum].tops_up}
