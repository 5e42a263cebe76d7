"""The boxes of the document's deployment checklists, and what counts as evidence for each."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum


class Phase(StrEnum):
    PRE_PRODUCTION = "pre-production"
    DEPLOYMENT = "deployment"
    POST_DEPLOYMENT = "post-deployment"


@dataclass(frozen=True, slots=True)
class Runs:
    """Every scenario that matches a pattern has passed. ``caveat`` says what that does not show."""

    patterns: tuple[str, ...]
    caveat: str = ""


@dataclass(frozen=True, slots=True)
class Manifests:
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
    phase: Phase
    text: str
    evidence: Runs | Manifests | ByHand


# The group's other scenarios are about clusters that are only planned.
_BACKUP_SCENARIOS = tuple(
    f"recovery/{name}"
    for name in ("*backup*", "binary-log", "dropped-table", "bad-migration", "lost-volume", "one-instant")
)

BOXES = (
    Box(
        Phase.PRE_PRODUCTION,
        "Every secret comes from the external secrets operator",
        Manifests(("ExternalSecret",), ("secret-in-manifest",)),
    ),
    Box(Phase.PRE_PRODUCTION, "Network policies are tested", Runs(("isolation",))),
    Box(
        Phase.PRE_PRODUCTION,
        "Roles and service accounts are configured",
        Manifests(("ServiceAccount", "RoleBinding"), ("role-missing",)),
    ),
    Box(
        Phase.PRE_PRODUCTION,
        "Certificates are there",
        ByHand("who runs the cluster", "kubectl get certificates -A: each is ready"),
    ),
    Box(
        Phase.PRE_PRODUCTION,
        "Databases are backed up, and backups tested",
        Runs(_BACKUP_SCENARIOS, "These backups are sim's own, not those that your cluster makes"),
    ),
    Box(Phase.PRE_PRODUCTION, "Boards are there, and show faults", Runs(("observability/board*",))),
    Box(
        Phase.PRE_PRODUCTION,
        "Alerts are configured and tested",
        Runs(("alerts", "conformance/prometheus-alert-rules", "conformance/alertmanager-*")),
    ),
    Box(
        Phase.PRE_PRODUCTION,
        "The recovery plan is written",
        ByHand("who is on call", "follow it once, by its words alone"),
    ),
    Box(Phase.PRE_PRODUCTION, "Load tests are done", Runs(("throughput",))),
    Box(
        Phase.PRE_PRODUCTION,
        "Images and manifests are scanned",
        ByHand("who answers for security", "scan the images; sim audit judges the manifests"),
    ),
    Box(Phase.DEPLOYMENT, "Argo CD has its applications", Manifests(("Application",))),
    Box(
        Phase.DEPLOYMENT,
        "DNS records are up to date",
        ByHand("who runs the cluster", "resolve each host from outside"),
    ),
    Box(Phase.DEPLOYMENT, "Ingress rules are configured", Manifests(("Ingress|IngressRoute",), ("backend-missing",))),
    Box(
        Phase.DEPLOYMENT,
        "Autoscalers and disruption budgets are configured",
        Manifests(
            ("HorizontalPodAutoscaler", "PodDisruptionBudget"),
            ("drain-blocked", "budget-without-pods", "autoscaler-without-target", "metric-without-request"),
        ),
    ),
    Box(Phase.DEPLOYMENT, "Namespaces have quotas", Manifests(("ResourceQuota",), ("quota-exceeded",))),
    Box(
        Phase.DEPLOYMENT,
        "Backups are verified on a schedule",
        ByHand("who runs the databases", "name the job, and who reads its result"),
    ),
    Box(Phase.DEPLOYMENT, "Runbooks are complete: each drill wrote its own", Runs(("failover",))),
    Box(Phase.DEPLOYMENT, "People are on call", ByHand("who leads the team", "next month's rota has no gap")),
    Box(
        Phase.DEPLOYMENT,
        "The plan for incidents is ready",
        ByHand("who is on call", "everybody on the rota has found it by themselves"),
    ),
    Box(Phase.POST_DEPLOYMENT, "Health checks pass", Runs(("conformance/servers-running", "platform"))),
    Box(
        Phase.POST_DEPLOYMENT,
        "Metrics are collected",
        Runs(("conformance/prometheus-*", "conformance/*-exporter-*")),
    ),
    Box(
        Phase.POST_DEPLOYMENT,
        "Logs are collected and can be searched",
        ByHand("who is on call", "find every line of one order"),
    ),
    Box(Phase.POST_DEPLOYMENT, "Traces are visible", Runs(("observability/tracing-*",))),
    Box(Phase.POST_DEPLOYMENT, "Alerts reach people", Runs(("conformance/alertmanager-delivers-*",))),
    Box(Phase.POST_DEPLOYMENT, "A baseline of the performance is kept", Runs(("throughput",))),
    Box(
        Phase.POST_DEPLOYMENT,
        "Costs are watched",
        ByHand("who pays", "a budget with an alert is set at the provider"),
    ),
    Box(
        Phase.POST_DEPLOYMENT,
        "The documentation is up to date",
        ByHand("who leads the team", "the topology file is what runs: sim diff against the cluster's export"),
    ),
)
