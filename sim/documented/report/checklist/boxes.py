"""The boxes of the document's deployment checklists, and what counts as evidence for each."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum


class ChecklistPhase(StrEnum):
    PRE_PRODUCTION = "pre-production"
    DEPLOYMENT = "deployment"
    POST_DEPLOYMENT = "post-deployment"


@dataclass(frozen=True, slots=True)
class Runs:
    """Every scenario that matches a pattern has passed. ``caveat`` says what that does not show."""

    patterns: tuple[str, ...]
    caveat: str = ""


@dataclass(frozen=True, slots=True)
class RequiredKinds:
    """The manifests have an object of each kind (``A|B``: either), and the rules of ``sim audit`` hold."""

    kinds: tuple[str, ...]
    rules: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class ByHand:
    """A manual check: ``who`` is responsible, and ``how`` to verify it."""

    who: str
    how: str


@dataclass(frozen=True, slots=True)
class Box:
    phase: ChecklistPhase
    text: str
    evidence: Runs | RequiredKinds | ByHand


# The group's other scenarios are about clusters that are only planned.
_BACKUP_SCENARIOS = tuple(
    f"recovery/{name}"
    for name in ("*backup*", "binary-log", "dropped-table", "bad-migration", "lost-volume", "one-instant")
)

BOXES = (
    Box(
        ChecklistPhase.PRE_PRODUCTION,
        "Every Secret comes from the External Secrets Operator",
        RequiredKinds(("ExternalSecret",), ("secret-in-manifest",)),
    ),
    Box(ChecklistPhase.PRE_PRODUCTION, "NetworkPolicies are tested", Runs(("isolation",))),
    Box(
        ChecklistPhase.PRE_PRODUCTION,
        "RBAC roles and ServiceAccounts are configured",
        RequiredKinds(("ServiceAccount", "RoleBinding"), ("role-missing",)),
    ),
    Box(
        ChecklistPhase.PRE_PRODUCTION,
        "TLS certificates are issued",
        ByHand("the cluster administrator", "kubectl get certificates -A: each is ready"),
    ),
    Box(
        ChecklistPhase.PRE_PRODUCTION,
        "Databases are backed up, and backups tested",
        Runs(_BACKUP_SCENARIOS, "These backups are sim's own, not those that your cluster makes"),
    ),
    Box(ChecklistPhase.PRE_PRODUCTION, "Dashboards exist, and show faults", Runs(("observability/board*",))),
    Box(
        ChecklistPhase.PRE_PRODUCTION,
        "Alerts are configured and tested",
        Runs(("alerts", "conformance/prometheus-alert-rules", "conformance/alertmanager-*")),
    ),
    Box(
        ChecklistPhase.PRE_PRODUCTION,
        "The recovery plan is written",
        ByHand("the on-call engineer", "follow it once, exactly as written"),
    ),
    Box(ChecklistPhase.PRE_PRODUCTION, "Load tests are done", Runs(("throughput",))),
    Box(
        ChecklistPhase.PRE_PRODUCTION,
        "Images and manifests are scanned",
        ByHand("the security owner", "scan the images; sim audit checks the manifests"),
    ),
    Box(ChecklistPhase.DEPLOYMENT, "Argo CD has its applications", RequiredKinds(("Application",))),
    Box(
        ChecklistPhase.DEPLOYMENT,
        "DNS records are up to date",
        ByHand("the cluster administrator", "resolve each host from outside"),
    ),
    Box(
        ChecklistPhase.DEPLOYMENT,
        "Ingress rules are configured",
        RequiredKinds(("Ingress|IngressRoute",), ("backend-missing",)),
    ),
    Box(
        ChecklistPhase.DEPLOYMENT,
        "HPAs and PodDisruptionBudgets are configured",
        RequiredKinds(
            ("HorizontalPodAutoscaler", "PodDisruptionBudget"),
            ("drain-blocked", "budget-without-pods", "autoscaler-without-target", "metric-without-request"),
        ),
    ),
    Box(
        ChecklistPhase.DEPLOYMENT,
        "Namespaces have ResourceQuotas",
        RequiredKinds(("ResourceQuota",), ("quota-exceeded",)),
    ),
    Box(
        ChecklistPhase.DEPLOYMENT,
        "Backups are verified on a schedule",
        ByHand("the database administrator", "name the job, and who reads its result"),
    ),
    Box(ChecklistPhase.DEPLOYMENT, "Runbooks are complete: each drill wrote its own", Runs(("failover",))),
    Box(ChecklistPhase.DEPLOYMENT, "People are on call", ByHand("the team lead", "next month's rota has no gap")),
    Box(
        ChecklistPhase.DEPLOYMENT,
        "The incident response plan is ready",
        ByHand("the on-call engineer", "everybody on the rota has found it by themselves"),
    ),
    Box(ChecklistPhase.POST_DEPLOYMENT, "Health checks pass", Runs(("conformance/servers-running", "platform"))),
    Box(
        ChecklistPhase.POST_DEPLOYMENT,
        "Metrics are collected",
        Runs(("conformance/prometheus-*", "conformance/*-exporter-*")),
    ),
    Box(
        ChecklistPhase.POST_DEPLOYMENT,
        "Logs are collected and can be searched",
        ByHand("the on-call engineer", "find every line of one order"),
    ),
    Box(ChecklistPhase.POST_DEPLOYMENT, "Traces are visible", Runs(("observability/tracing-*",))),
    Box(ChecklistPhase.POST_DEPLOYMENT, "Alerts reach people", Runs(("conformance/alertmanager-delivers-*",))),
    Box(ChecklistPhase.POST_DEPLOYMENT, "A performance baseline is recorded", Runs(("throughput",))),
    Box(
        ChecklistPhase.POST_DEPLOYMENT,
        "Costs are monitored",
        ByHand("the billing owner", "a budget with an alert is set at the provider"),
    ),
    Box(
        ChecklistPhase.POST_DEPLOYMENT,
        "The documentation is up to date",
        ByHand("the team lead", "the topology file is what runs: sim diff against the cluster's export"),
    ),
)
