"""Gives a real cluster the documented PDB where there are too few replicas (C18), and the documented pods (C22)."""

from __future__ import annotations

from sim.cluster.resources import Object, name_of
from sim.documented.checks.corrections import affected_environments
from sim.documented.topology.budgets import blocking_budgets
from sim.scenario import ScenarioContext
from sim.support.waiting import wait_until
from sim.topology.requirements import databases

from ..kubernetes.budgets import OWN_PODS, REFUSAL, REFUSED_FOR_S, cordoned, drain, nodes_of
from ..kubernetes.pods import pod_of, refusal_of, small, start
from ..kubernetes.scratch import DEADLINE_S, Scratch, scratch
from .checks.damage import DocumentForm, Symptom
from .trials import demonstration, record_trial

_BLOCKED = Symptom("blocked", "drains were blocked by the PDB", healthy="drained", damaged="blocked")
_REJECTED = Symptom("rejected", "MySQL pods were rejected", healthy="admitted", damaged="rejected")


def _drain_under_budget(context: ScenarioContext) -> None:
    topology = context.topology
    outcomes: dict[DocumentForm, dict[str, str]] = {form: {} for form in DocumentForm}
    for environment in affected_environments("C18", topology):
        documented = blocking_budgets(topology, topology.environments[environment])[0]
        with scratch(context, environment) as place:
            deployment = small(context, place.named("Deployment", documented.deployment))
            deployment["spec"]["template"]["metadata"]["labels"][OWN_PODS] = place.namespace
            place.open([place.namespace])
            start(place, [deployment])
            budget = _create_budget(place, deployment, documented.budget.min_available)
            tried = f"the node of {name_of(deployment)} in {environment}"
            outcomes[DocumentForm.AS_WRITTEN][tried] = _drain(place, deployment, REFUSED_FOR_S)
            place.delete([budget])
            outcomes[DocumentForm.CORRECTED][tried] = _drain(place, deployment, DEADLINE_S)
    for form, seen in outcomes.items():
        record_trial(context, _BLOCKED, form, seen)


def _create_budget(place: Scratch, deployment: Object, min_available: int) -> Object:
    """Creates the PDB, and waits for its status: until then any PDB refuses every eviction."""
    name = f"{name_of(deployment)}-pdb"
    budget = {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": {"name": name, "namespace": place.namespace},
        "spec": {"minAvailable": min_available, "selector": deployment["spec"]["selector"]},
    }
    place.create([budget])

    def problem() -> str | None:
        live = place.context.cluster.api.get(place.resource(budget), place.namespace, name) or {}
        healthy = live.get("status", {}).get("currentHealthy", 0)
        return None if healthy == deployment["spec"]["replicas"] else f"it counts {healthy} healthy pods"

    wait_until(problem, f"{name} counts every pod", place.context.clock, deadline_s=DEADLINE_S)
    return budget


def _drain(place: Scratch, deployment: Object, timeout_s: float) -> str:
    nodes = nodes_of(place.context, deployment)[:1]
    with cordoned(place.context, nodes):
        emptied, complaints = drain(place.context, nodes, timeout_s, f"--pod-selector={OWN_PODS}={place.namespace}")
    if emptied:
        return "drained"
    return "blocked" if REFUSAL in complaints else complaints[-300:]


def _offer_database_pods(context: ScenarioContext) -> None:
    topology = context.topology
    with scratch(context, affected_environments("C22", topology)[0]) as place:
        place.open([place.namespace])
        pods = [pod_of(place.named("Deployment", database.deployment)) for database in topology.databases.values()]
        _offer(context, DocumentForm.CORRECTED, pods)
        for pod in pods:
            for holder in (pod["spec"], *pod["spec"]["containers"]):
                del holder["securityContext"]
        _offer(context, DocumentForm.AS_WRITTEN, pods)


def _offer(context: ScenarioContext, form: DocumentForm, pods: list[Object]) -> None:
    refusals = {name_of(pod): refusal_of(context, pod) for pod in pods}
    outcomes = {
        name: "rejected" if "violates PodSecurity" in refusal else refusal or "admitted"
        for name, refusal in refusals.items()
    }
    record_trial(context, _REJECTED, form, outcomes, next(filter(None, refusals.values()), ""))


SCENARIOS = (
    demonstration(
        "disruption-budget",
        "C18",
        _BLOCKED,
        claim="With the documented PodDisruptionBudget, a node can be drained in every environment.",
        section="12",
        needs=(),
        run=_drain_under_budget,
        essential=False,
        cluster="bare",
        stand_ins=("kubelet",),
    ),
    demonstration(
        "pod-security",
        "C22",
        _REJECTED,
        claim="A namespace with the restricted Pod Security Standard admits MySQL's pods without a securityContext.",
        section="10",
        needs=(),
        run=_offer_database_pods,
        requires=(databases(1),),
        essential=False,
        cluster="bare",
    ),
)
