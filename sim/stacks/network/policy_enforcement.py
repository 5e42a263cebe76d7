"""Enforces network policies with one nftables table in each pod's network namespace, replaced in one transaction.

Tables of the engine and the host's firewall are neither read nor changed. A pod's table is applied after its pause
container starts and before its server does, so the policies cover the server's first packet. It stays when the server
dies.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Collection, Mapping
from concurrent.futures import ThreadPoolExecutor
from typing import TypeVar

from sim.errors import RigError
from sim.policies.counters import Counters, Tally, read_counters
from sim.policies.denials import Denial, denials
from sim.policies.matching import resolve
from sim.policies.nftables import FAMILY, TABLE, Established, render_removal, render_ruleset
from sim.policies.objects import Direction, PolicyCluster, one_way
from sim.stacks.network.network_namespaces import NetworkNamespaces

MISSING = "no policy is in force"
_T = TypeVar("_T")
_PARALLEL = 8
_LIST = ("nft", "-s", "list", "table", FAMILY, TABLE)
"""Without packet counters, so that two tables with the same rules have the same text."""
_LIST_JSON = ("nft", "-j", "list", "table", FAMILY, TABLE)
_AUDIT_COUNTERS = re.compile(r"(?<=\n\t\tcounter\n)\t\telements = \{[^}]*\}\n")
"""The flows that audited policies have counted, which are not part of the rules. Only their sets have counters."""
_DORMANT = f"{TABLE}_expected"
# A dormant table filters nothing. Loading the expected rules into one makes nft list them in the same form as the
# active ones.
_NORMALISE = (
    'PATH="$PATH:/usr/sbin:/sbin"; '
    f"nft -f - && nft -s list table {FAMILY} {_DORMANT} && nft delete table {FAMILY} {_DORMANT}"
)


class PolicyEnforcer:
    """Enforces policies in the pods of one network.

    ``pods``: ``namespace/name`` → the pod's key in ``networks``. ``cluster`` holds the policies applied last; when sim
    attaches to a running stack, it comes from the stack's saved state.
    """

    def __init__(self, networks: NetworkNamespaces, cluster: PolicyCluster, pods: Mapping[str, str]) -> None:
        self._networks = networks
        self._pods = pods
        self._resolved = resolve(cluster)
        self._expected: dict[str, str] = {}

    @property
    def cluster(self) -> PolicyCluster:
        return self._resolved.cluster

    def apply_to_pod(self, pod: str) -> None:
        """Apply the policies in one pod. Raises RigError with nftables' error message."""
        self._set(pod, render_ruleset(self._resolved, self.cluster.pod(pod)))

    def enforce(self, cluster: PolicyCluster, established: Established = Established.SURVIVES) -> None:
        """Apply other policies, or the same policies with other labels, in every pod."""
        self._resolved, self._expected = resolve(cluster), {}
        resolved = self._resolved
        texts = {pod: render_ruleset(resolved, cluster.pod(pod), established) for pod in self._pods}
        self._everywhere(lambda pod: self._set(pod, texts[pod]))

    def remove_policies(self) -> None:
        """Remove our table from every pod."""
        self._everywhere(lambda pod: self._set(pod, render_removal()))

    def apply_except(self, changed: Collection[str]) -> None:
        """Apply the policies in every pod except ``changed``.

        Changes made there by hand stay, so that they can be measured.
        """
        self._everywhere(lambda pod: None if pod in changed else self.apply_to_pod(pod))

    def leave_open(self, direction: Direction) -> None:
        """Remove the rules of one direction; the existing rules of the other direction stay."""
        other = next(one for one in Direction if one is not direction)
        self._resolved, self._expected = (
            resolve(self.cluster.with_policies(one_way(self.cluster.policies, other))),
            {},
        )
        flush = ("nft", "flush", "chain", FAMILY, TABLE, direction.value)
        # A pod without a table has no rules to flush: both directions are open.
        self._everywhere(lambda pod: self._networks.run(self._pods[pod], flush))

    def has_table(self, pod: str) -> bool:
        return bool(self._found(pod))

    def tables(self) -> Mapping[str, str]:
        """Pod → its current table as nft lists it; empty where it has none."""
        return self._of_each(self._found)

    def restore(self, found: Mapping[str, str]) -> None:
        """Restore the tables that :meth:`tables` returned."""
        self._everywhere(lambda pod: self._set(pod, replacing(found[pod])) if pod in found else None)

    def changed_pods(self) -> Mapping[str, str]:
        """Pod → how its table differs from the applied policies; only pods with a difference."""
        differences = self._of_each(lambda pod: difference(self._normalised(pod), self._found(pod)))
        return {pod: words for pod, words in differences.items() if words}

    def denied(self) -> tuple[Denial, ...]:
        """What audited policies would have denied since they were applied last, most frequent first."""
        answers = self._of_each(lambda pod: self._networks.run(self._pods[pod], _LIST_JSON))
        return denials(self._resolved, {pod: output for pod, (code, output) in answers.items() if code == 0})

    def _found(self, pod: str) -> str:
        code, output = self._networks.run(self._pods[pod], _LIST)
        return "" if code else _AUDIT_COUNTERS.sub("", output)

    def _normalised(self, pod: str) -> str:
        """The expected table of ``pod``, as nft lists it."""
        if pod not in self._expected:
            text = render_ruleset(self._resolved, self.cluster.pod(pod))
            text = text.replace(f"{FAMILY} {TABLE}", f"{FAMILY} {_DORMANT}")
            text = text.replace(f"{FAMILY} {_DORMANT} {{\n", f"{FAMILY} {_DORMANT} {{\n  flags dormant;\n", 1)
            code, output = self._networks.run(self._pods[pod], ("sh", "-c", _NORMALISE), text)
            if code:
                raise RigError(f"The network policies of {pod} could not be compared.", evidence=output[-400:])
            output = output.replace("\tflags dormant\n\n", "").replace("\tflags dormant\n", "")
            self._expected[pod] = output.replace(f"table {FAMILY} {_DORMANT} ", f"table {FAMILY} {TABLE} ", 1)
        return self._expected[pod]

    def counters(self) -> Mapping[str, Counters]:
        """Pod → packets per rule since its table was applied; pods without a table are left out.

        A table that was changed by hand has empty counters.
        """
        found: dict[str, Counters] = {}

        def count(pod: str) -> None:
            code, output = self._networks.run(self._pods[pod], _LIST_JSON)
            if code == 0:
                try:
                    found[pod] = read_counters(output, self.cluster.policies)
                except RigError:
                    found[pod] = Counters({}, {}, Tally())

        self._everywhere(count)
        return found

    def _set(self, pod: str, text: str) -> None:
        code, output = self._networks.run(self._pods[pod], ("nft", "-f", "-"), text)
        if code:
            raise RigError(
                f"The network policies of {pod} could not be applied.",
                evidence=output[-400:],
                next_step="sim doctor (nftables), or --no-policies to run without them",
            )

    def _everywhere(self, act: Callable[[str], object]) -> None:
        self._of_each(act)

    def _of_each(self, ask: Callable[[str], _T]) -> dict[str, _T]:
        """Run on all pods in parallel. The first error is raised after all have finished."""
        with ThreadPoolExecutor(_PARALLEL, thread_name_prefix="policy") as pool:
            asked = {pod: pool.submit(ask, pod) for pod in self._pods}
            return {pod: answer.result() for pod, answer in asked.items()}


def replacing(table: str) -> str:
    """Input for ``nft -f -`` that replaces the current table with ``table``, as it was listed."""
    return f"{render_removal()}{table}"


def difference(expected: str, found: str) -> str:
    """A short description of how a listed table differs from the expected one; empty when they are equal."""
    if expected == found:
        return ""
    if not found:
        return MISSING
    wanted, there = _rules(expected), _rules(found)
    gone, new = sum((wanted - there).values()), sum((there - wanted).values())
    return f"its rules were changed since they were applied ({gone} gone, {new} new)"


def _rules(table: str) -> Counter[str]:
    return Counter(line.strip() for line in table.splitlines())
