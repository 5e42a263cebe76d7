"""``--policies DIR``: reads the manifests like ``sim policy table`` and compares them with the stack's pods."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.policies.implied_pods import with_implied_pods
from sim.policies.name_resolution import notes_on_names
from sim.policies.objects import NetworkPolicy, PolicyCluster
from sim.topology.plan.cluster import DNS_POD, cluster_of
from sim.topology.plan.model import Plan

_LISTED = 12


def given_policies(
    directory: Path | None, say: Callable[[str], None], *, none: bool
) -> tuple[NetworkPolicy, ...] | None:
    """The policies of ``--policies``; None without it. ``say`` receives what was skipped.

    Raises BadInput for manifests that an API server would reject.
    """
    if directory is None:
        return None
    if none:
        raise BadInput("--policies and --no-policies are mutually exclusive.", next_step="omit one of them")
    from sim.manifests.read.policies import load_manifests  # noqa: PLC0415 - most commands read no manifest

    manifests = load_manifests(directory)
    for note in filter(None, (*manifests.left_out, manifests.passed_over)):
        say(f"{directory}: {note}")
    return manifests.cluster.policies


def check_policies(
    policies: tuple[NetworkPolicy, ...], planned: Plan, complete: Plan, say: Callable[[str], None]
) -> None:
    """Report which pods the given policies do not cover. Raises BadInput when they select no pod of the platform.

    ``planned`` is what starts, ``complete`` the whole platform.
    """
    started = cluster_of(replace(planned, policies=policies))
    whole = cluster_of(replace(complete, policies=policies))
    if not _ruling(whole):
        raise BadInput(
            f"No policy selects a pod of this stack: {_why(started)}.",
            next_step="sim render policies DIR writes some that do; --no-policies runs without any",
        )
    for note in _notes(started, whole):
        say(f"policies: {note}")


def _notes(started: PolicyCluster, whole: PolicyCluster) -> Iterable[str]:
    if not _ruling(started):
        yield "none selects a pod of what is started here: everything is open"
    idle = [policy.full_name for policy in whole.policies if policy not in _ruling(whole)]
    if idle:
        yield f"these select no pod of this platform: {_listed(idle)}"
    _, implied = with_implied_pods(whole)
    if implied:
        yield f"selected by policies, not started here: {_listed(implied)}"
    yield from notes_on_names(started)


def _ruling(cluster: PolicyCluster) -> Sequence[NetworkPolicy]:
    pods = [pod for pod in cluster.pods if pod != DNS_POD]
    return [policy for policy in cluster.policies if any(map(policy.selects, pods))]


def _why(cluster: PolicyCluster) -> str:
    """Why no pod is selected: the policies are in another namespace, or no pod there has the labels."""
    if not cluster.policies:
        return "there is none in these manifests"
    namespaces = list(dict.fromkeys(pod.namespace for pod in cluster.pods if pod != DNS_POD))
    first = next((policy for policy in cluster.policies if policy.namespace in namespaces), None)
    if first is not None:
        return f"{first.full_name} selects {first.pod_selector}, which no pod there has"
    theirs: dict[str, list[str]] = {}
    for policy in cluster.policies:
        theirs.setdefault(policy.namespace, []).append(policy.name)
    places = [
        f"{_listed(names)} {'is' if len(names) == 1 else 'are'} of namespace {at}" for at, names in theirs.items()
    ]
    return (
        f"{'; '.join(places[:_LISTED])}; the stack's {'is' if len(namespaces) == 1 else 'are'} {', '.join(namespaces)}"
    )


def _listed(names: Sequence[str]) -> str:
    more = len(names) - _LISTED
    return f"{', '.join(names[:_LISTED])} and {more} more" if more > 0 else ", ".join(names)
