"""Step 2: whether the manifests deploy what the topology documents."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from sim.errors import RigError
from sim.manifests.discover.inventory import discover
from sim.manifests.policies.kinds import POLICY, POLICY_GROUPS
from sim.manifests.policies.manifests import read_policy
from sim.manifests.read.manifest_set import ManifestSet
from sim.manifests.units.finding import Unit
from sim.manifests.units.results import across
from sim.policies.objects import NetworkPolicy
from sim.result import Result
from sim.topology.model import Topology
from sim.verdict import Status
from sim.verify.checks.documented.differences import differences
from sim.verify.checks.documented.rules import MISSING, Sides
from sim.verify.context import Verification


def as_documented(context: Verification) -> Iterator[Result]:
    """Compares each unit that is the documented platform with what sim renders from the topology."""
    if context.topology is None:
        return
    pairs = [(unit, documented) for unit in context.units if (documented := context.documented(unit))]
    yield from across([(unit, _compared(context, context.topology, unit, documented)) for unit, documented in pairs])


def _compared(context: Verification, topology: Topology, unit: Unit, documented: ManifestSet) -> Iterator[Result]:
    if documented.unread:
        unread = documented.unread[0]
        raise RigError(
            "The topology's own manifests were not built.", evidence=unread.message, next_step=unread.next_step
        )
    sides = Sides(discover(documented.objects), unit.inventory, topology)
    policies = _policies(documented), _policies(unit.manifests)
    results = list(differences(sides, policies, whole=unit.manifests.is_whole))
    deployed = Counter(result.status for result in results if result.rule is MISSING)
    if deployed[Status.FAIL] > 2 * deployed[Status.PASS]:
        context.note(
            f"most of the topology {topology.name} is not in these paths. For another platform, give"
            " --no-topology, or a --topology of its own; for a part of this one, name the other paths too"
        )
    yield from results


def _policies(manifests: ManifestSet) -> list[NetworkPolicy]:
    return [
        read_policy(manifest.top)
        for object_id, manifest in manifests.manifests.items()
        if object_id.kind == POLICY and object_id.group in POLICY_GROUPS
    ]
