"""Which scenarios run on Kubernetes, which only there, and why the others are left out."""

from __future__ import annotations

import fnmatch
from collections.abc import Callable, Mapping, Sequence

from sim.errors import BadInput
from sim.record import LeftOut
from sim.scenario import Scenario

ON_KUBERNETES = "--on kubernetes"
_NOT_PORTED = "this group is not made for a cluster"
_BY_CONTROLLERS = "it replaces containers itself, which on a cluster the controllers do (see kubernetes/*)"
UNSUPPORTED: Mapping[str, str] = {
    "isolation/policy-*": "it tests sim's policy engine on a network of its own, and nothing of the cluster",
    "isolation/names-under-policies": "sim's prober asks the engine's DNS server, which a cluster's pods do not use",
    "failover/broker-rolling-restart": _BY_CONTROLLERS,
    **dict.fromkeys(
        ("contract/*", "edge/*", "alerts/*", "observability/*", "recovery/*", "secrets/*", "limits/*", "throughput/*"),
        _NOT_PORTED,
    ),
}
"""Scenario names or patterns → why the platform on a cluster would prove nothing for them."""
_OF_EVERY_SERVER = ("conformance/servers-running", "conformance/images-on-record")

Selection = tuple[tuple[Scenario, ...], tuple[LeftOut, ...]]


def without_cluster(scenarios: Sequence[Scenario]) -> Selection:
    """For a run that is not on Kubernetes. Raises BadInput when none is left."""
    reason = f"it needs a Kubernetes cluster: sim run 'kubernetes/*', or {ON_KUBERNETES}"
    return _split(
        scenarios,
        lambda s: reason if s.cluster else "",
        "here",
        f"{ON_KUBERNETES}, without --runtime fake and --compose",
    )


def on_cluster(scenarios: Sequence[Scenario], *, reused: bool) -> Selection:
    """``reused``: on the user's own cluster. Raises BadInput when none is left."""

    def reason(scenario: Scenario) -> str:
        if reused and scenario.cluster == "bare":
            return "it needs a cluster of its own, whose namespaces it may remove: leave out --reuse"
        if "alert-sink" in scenario.needs:
            return "the overlay's Alertmanager notifies the vault's addresses, not sim's receiver of alerts"
        if scenario.name in _OF_EVERY_SERVER and "fail2ban" in scenario.needs:
            return "it expects every documented server, and the rendered overlay has no Fail2Ban"
        matching = (why for pattern, why in UNSUPPORTED.items() if fnmatch.fnmatchcase(scenario.name, pattern))
        return next(matching, "")

    return _split(scenarios, reason, "on this cluster", "leave out --reuse" if reused else f"leave out {ON_KUBERNETES}")


def _split(scenarios: Sequence[Scenario], reason: Callable[[Scenario], str], where: str, next_step: str) -> Selection:
    kept = tuple(scenario for scenario in scenarios if not reason(scenario))
    left_out = tuple(LeftOut(s.name, s.claim, s.section, reason(s)) for s in scenarios if reason(s))
    if left_out and not kept:
        evidence = "; ".join(dict.fromkeys(one.reason for one in left_out))
        raise BadInput(f"None of the matching scenarios can run {where}.", evidence=evidence, next_step=next_step)
    return kept, left_out
