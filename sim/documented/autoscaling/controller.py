"""The HorizontalPodAutoscaler's control loop: each sync takes pods and metrics and returns the desired replicas."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from sim.documented.autoscaling.limits import Log, ScaleEvent, limited_by_behavior, limited_without_behavior
from sim.documented.autoscaling.model import MetricUnavailable, ScaledPod, Spec, Timing, Usage
from sim.documented.autoscaling.replicas import Proposal, propose


@dataclass(frozen=True, slots=True)
class Decision:
    """The replicas after each stage: metrics (``proposed``), stabilisation window, scaling limits (``desired``).

    ``percents`` is the measured utilisation by resource; ``invalid`` lists metrics without a value, with the reason.
    """

    current: int
    proposed: int | None
    stabilised: int
    desired: int
    reason: str
    percents: Mapping[str, int] = field(default_factory=dict)
    invalid: tuple[str, ...] = ()


@dataclass(slots=True)
class Controller:
    """The controller of one autoscaler. It keeps earlier recommendations and scaling steps."""

    spec: Spec
    timing: Timing = field(default_factory=Timing)
    _recommendations: list[ScaleEvent] = field(default_factory=list)
    _log: Log = field(default_factory=Log)

    def sync(
        self, now_s: float, current: int, pods: Sequence[ScaledPod], usage: Mapping[str, Mapping[str, Usage]]
    ) -> Decision:
        """``usage`` is by resource, then by pod. The caller must scale to ``desired`` before the next sync."""
        if not self._recommendations:
            # After a start, the current count acts as the first recommendation, so that the controller does not scale
            # down at once.
            self._recommendations.append(ScaleEvent(now_s, current))
        decision = self._decided(now_s, current, pods, usage)
        if decision.desired > current:
            self._log.ups.append(ScaleEvent(now_s, decision.desired - current))
        elif decision.desired < current:
            self._log.downs.append(ScaleEvent(now_s, current - decision.desired))
        return decision

    def _decided(
        self, now_s: float, current: int, pods: Sequence[ScaledPod], usage: Mapping[str, Mapping[str, Usage]]
    ) -> Decision:
        spec = self.spec
        if current == 0 and spec.min_replicas != 0:
            return Decision(current, None, current, current, "ScalingDisabled")
        if current > spec.max_replicas:
            return Decision(current, None, current, spec.max_replicas, "TooManyReplicas")
        if current < spec.min_replicas:
            return Decision(current, None, current, spec.min_replicas, "TooFewReplicas")
        proposals, invalid = self._proposals(now_s, current, pods, usage)
        percents = {resource: proposal.percent for resource, proposal in proposals.items()}
        proposed = max((p.replicas for p in proposals.values()), default=None)
        if proposed is None or (invalid and proposed < current):
            # If one metric is unavailable, another one must not cause a scale-down.
            return Decision(current, proposed, current, current, "FailedGetMetrics", percents, invalid)
        stabilised = self._stabilised(now_s, current, proposed)
        self._recommendations.append(ScaleEvent(now_s, proposed))
        if spec.behaviour is None:
            bounded = limited_without_behavior(current, stabilised, spec)
        else:
            bounded = limited_by_behavior(current, stabilised, spec, self._log, now_s=now_s)
        return Decision(current, proposed, stabilised, bounded.replicas, bounded.reason, percents, invalid)

    def _proposals(
        self, now_s: float, current: int, pods: Sequence[ScaledPod], usage: Mapping[str, Mapping[str, Usage]]
    ) -> tuple[dict[str, Proposal], tuple[str, ...]]:
        proposals: dict[str, Proposal] = {}
        invalid: list[str] = []
        for target in self.spec.targets:
            try:
                seen = usage.get(target.resource, {})
                proposals[target.resource] = propose(current, target, pods, seen, timing=self.timing, now_s=now_s)
            except MetricUnavailable as error:
                invalid.append(f"{target.resource}: {error}")
        return proposals, tuple(invalid)

    def _stabilised(self, now_s: float, current: int, proposed: int) -> int:
        """Apply the stabilisation windows.

        Scale up at most to the lowest recommendation in the scale-up window, and down at most to the highest one in the
        scale-down window.
        """
        if self.spec.behaviour is None:
            return max((proposed, *self._within(now_s, self.timing.downscale_stabilisation_s)))
        up, down = self.spec.behaviour.up, self.spec.behaviour.down
        lowest = min((proposed, *self._within(now_s, up.stabilisation_s)))
        highest = max((proposed, *self._within(now_s, down.stabilisation_s)))
        return min(max(current, lowest), highest)

    def _within(self, now_s: float, window_s: float) -> list[int]:
        return [r.replicas for r in self._recommendations if r.at_s > now_s - window_s]
