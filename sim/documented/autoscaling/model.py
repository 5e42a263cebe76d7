"""The autoscaler's input: pods, their resource usage, the target utilisation, and the scaling behaviour."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum

CPU = "cpu"
MEMORY = "memory"


class PodPhase(StrEnum):
    PENDING = "Pending"
    RUNNING = "Running"
    FAILED = "Failed"


@dataclass(frozen=True, slots=True)
class ScaledPod:
    """A pod as the controller sees it.

    ``ready_changed_s`` is when its Ready condition last changed; None if it has none yet. ``requests_milli`` is by
    resource: if a pod has no request for the target's resource, the metric is invalid.
    """

    name: str
    requests_milli: Mapping[str, int]
    phase: PodPhase = PodPhase.RUNNING
    ready: bool = True
    started_s: float | None = 0.0
    ready_changed_s: float | None = 0.0
    deleting: bool = False


@dataclass(frozen=True, slots=True)
class Usage:
    """A pod's average usage over the ``window_s`` seconds before ``at_s``."""

    milli: int
    at_s: float
    window_s: float = 15.0


@dataclass(frozen=True, slots=True)
class UtilizationTarget:
    """The target average utilisation, in per cent of the pods' resource requests."""

    resource: str
    percent: int


@dataclass(frozen=True, slots=True)
class Policy:
    """At most ``pods`` pods, or ``percent`` per cent of the replicas, may be added or removed within ``period_s``."""

    period_s: float
    pods: int | None = None
    percent: int | None = None


class Select(StrEnum):
    MAX = "Max"
    MIN = "Min"
    DISABLED = "Disabled"


@dataclass(frozen=True, slots=True)
class Rules:
    """The ``behavior`` for one direction: the most cautious recommendation in the window, limited by the policies."""

    stabilisation_s: float
    policies: tuple[Policy, ...]
    select: Select = Select.MAX


DEFAULT_SCALE_UP = Rules(0.0, (Policy(15.0, pods=4), Policy(15.0, percent=100)))
DEFAULT_SCALE_DOWN = Rules(300.0, (Policy(15.0, percent=100),))
"""The default behaviour in the Kubernetes documentation, also used for fields that a ``behavior`` omits."""


@dataclass(frozen=True, slots=True)
class Behaviour:
    """``spec.behavior``, with the defaults for omitted fields."""

    up: Rules = DEFAULT_SCALE_UP
    down: Rules = DEFAULT_SCALE_DOWN


@dataclass(frozen=True, slots=True)
class Timing:
    """The settings of kube-controller-manager, with its defaults."""

    sync_s: float = 15.0
    tolerance: float = 0.1
    cpu_initialisation_s: float = 300.0
    initial_readiness_delay_s: float = 30.0
    downscale_stabilisation_s: float = 300.0

    def scaled(self, factor: float) -> Timing:
        """The same settings with all durations divided by ``factor``; ``tolerance`` is not a duration."""
        return Timing(
            sync_s=self.sync_s / factor,
            tolerance=self.tolerance,
            cpu_initialisation_s=self.cpu_initialisation_s / factor,
            initial_readiness_delay_s=self.initial_readiness_delay_s / factor,
            downscale_stabilisation_s=self.downscale_stabilisation_s / factor,
        )


@dataclass(frozen=True, slots=True)
class Spec:
    """One HorizontalPodAutoscaler. Without a ``behaviour`` the controller applies its older, fixed limits."""

    min_replicas: int
    max_replicas: int
    targets: tuple[UtilizationTarget, ...]
    behaviour: Behaviour | None = None


class MetricUnavailable(Exception):  # noqa: N818 - the controller's own word: a condition it reports, not a mistake
    """A metric gives no proposal. The message is the reason."""
