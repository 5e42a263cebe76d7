"""Deploys from Git with each environment's rendered sync policy (section 11), by the stand-in for Argo CD."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from sim.cluster.resources import Object
from sim.scenario import Scenario, ScenarioContext
from sim.topology.cluster import Sync
from sim.topology.model import Topology
from sim.topology.requirements import Requirement

from .checks import gitops as checks
from .checks.controls import Judge
from .checks.gitops import EDITED, FIRST, SECOND
from .gitops_trial import GitOpsTrial, trial

_Steps = Callable[[GitOpsTrial, Sync], None]


def _sync(one: GitOpsTrial, _policy: Sync) -> None:
    one.look(checks.CREATED)
    one.commit(SECOND)
    one.look(checks.COMMITTED)
    one.sync()
    one.look(checks.SYNCED)


def _prune(one: GitOpsTrial, policy: Sync) -> None:
    one.sync()
    one.create_by_hand()
    one.look(checks.SYNCED)
    one.commit(SECOND, extra=False)
    if not policy.automated and not one.control:
        one.sync()
    one.look(checks.REMOVED)


def _self_heal(one: GitOpsTrial, _policy: Sync) -> None:
    one.sync()
    one.look(checks.SYNCED)
    one.edit_by_hand(EDITED)
    one.look(checks.DRIFTED)
    one.scale(checks.SCALED_TO)
    one.look(checks.SCALED)


def _roll_back(one: GitOpsTrial, _policy: Sync) -> None:
    one.commit(SECOND)
    one.look(checks.COMMITTED)
    if one.control:
        one.git("switch", "--create", "elsewhere")
    one.git("revert", "--no-edit", "HEAD")
    one.look(checks.REVERTED)
    if not one.control:
        one.commit(SECOND, min_ready_s=-1)
        one.look(checks.REFUSED)
        one.git("revert", "--no-edit", "HEAD")
        one.look(checks.REFUSED_REVERTED)


def _approve(one: GitOpsTrial, _policy: Sync) -> None:
    one.sync()
    one.edit_by_hand(EDITED)
    one.look(checks.DRIFTED)
    one.sync()
    one.look(checks.SYNCED)
    if one.control:
        one.edit_by_hand(EDITED)
        one.commit(FIRST, extra=False)
        one.look(checks.DRIFTED_COMMITTED)


def _scenario(
    name: str,
    claim: str,
    *,
    policies: Callable[[Topology], Sequence[Sync]],
    steps: _Steps,
    control: tuple[str, Callable[[Sync], Object]],
    judge: Judge,
) -> Scenario:
    """``control``: its name, and how it changes the sync policy of the last environment."""

    def run(context: ScenarioContext) -> None:
        chosen = policies(context.topology)
        for policy in chosen:
            with trial(context, policy.environment) as one:
                steps(one, policy)
        with trial(context, chosen[-1].environment, control[0], control[1](chosen[-1])) as one:
            steps(one, chosen[-1])

    return Scenario(
        f"kubernetes/gitops-{name}",
        claim,
        "11",
        (),
        run,
        judge,
        product_claim=True,
        essential=False,
        source="Argo CD documentation, Automated Sync Policy",
        requires=(Requirement("such a sync policy (gitops)", lambda topology: bool(policies(topology))),),
        cluster="bare",
        stand_ins=("argocd",),
    )


SCENARIOS = (
    _scenario(
        "sync",
        "With automated sync, a commit is deployed, even into a new namespace; otherwise only by a manual sync.",
        policies=checks.every_policy,
        steps=_sync,
        control=(checks.OTHER_POLICY, lambda policy: {"automated": None if policy.automated else {"enabled": True}}),
        judge=checks.judge_sync,
    ),
    _scenario(
        "prune",
        "An object that is removed from Git is deleted where pruning is on; a manually created one never is.",
        policies=checks.every_policy,
        steps=_prune,
        control=(checks.OTHER_POLICY, lambda policy: {"automated": {"prune": not (policy.automated and policy.prune)}}),
        judge=checks.judge_prune,
    ),
    _scenario(
        "self-heal",
        "With self-heal on, a manual edit is reverted, but the replica count set by an HPA is not.",
        policies=checks.every_policy,
        steps=_self_heal,
        control=(
            checks.OTHER_POLICY,
            lambda policy: {"automated": {"selfHeal": not (policy.automated and policy.self_heal)}},
        ),
        judge=checks.judge_self_heal,
    ),
    _scenario(
        "rollback",
        "Reverting a commit restores the release before it, and a commit that the API server rejects changes nothing.",
        policies=checks.automated_policies,
        steps=_roll_back,
        control=(checks.OTHER_BRANCH, lambda _: {}),
        judge=checks.judge_rollback,
    ),
    _scenario(
        "approval",
        "Where self-heal needs an approval, a manual edit is shown as drift, and stays until the next sync.",
        policies=checks.policies_with_approval,
        steps=_approve,
        control=(checks.WITHOUT_SELF_HEAL, lambda _: {"automated": {"selfHeal": False}}),
        judge=checks.judge_approval,
    ),
)
