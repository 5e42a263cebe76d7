"""Cuts one pod off from some others, by packet rules in their own network namespaces. Everybody else reaches all."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager

from sim.cluster.drilled import DrilledCluster
from sim.cluster.resources import Object, name_of
from sim.errors import RigError
from sim.faults.netfilter import NftablesRule, counted_packets, creation_script, deletion_script, listing_command

_TABLE = "sim_partition"
_RESET = "meta l4proto tcp counter reject with tcp reset"


@contextmanager
def cut_off(
    cluster: DrilledCluster, pod: Object, others: Sequence[Object], *, resets: bool, also_from: Sequence[str] = ()
) -> Iterator[Callable[[], int]]:
    """Cuts ``pod`` off from the ``others``, and yields a function that counts the stopped packets. Raises RigError.

    Both sides have rules: a packet to a Service's address shows its peer only where it arrives. With ``resets`` their
    connections end at once, which spares the wait for a keep-alive; where the kernel cannot do that, they just hang.
    ``also_from`` are addresses for which only ``pod`` gets rules: other partitions may need them at the same time.
    """
    lost = (*(peer["status"]["podIP"] for peer in others), *also_from)
    sides = [(pod, lost), *((peer, (pod["status"]["podIP"],)) for peer in others)]

    def stopped_packets() -> int:
        listings = (cluster.in_network(side, listing_command(_TABLE)) for side, _ in sides)
        return sum(counted_packets(name_of(pod), listing) for code, listing in listings if not code)

    with ExitStack() as healing:
        for side, _ in sides:
            healing.callback(_heal, cluster, side)
        # First silence everywhere: a member that saw only one of its links reset would blame that peer.
        for side, peers in sides:
            code, output = cluster.in_network(side, ("nft", "-f", "-"), _script(peers, resets=False))
            if code:
                raise RigError(f"nft did not accept the rules for {name_of(side)}.", evidence=output[-300:])
        if resets:
            for side, peers in sides:
                cluster.in_network(side, ("nft", "-f", "-"), _script(peers, resets=True))
        yield stopped_packets


def _script(addresses: tuple[str, ...], *, resets: bool) -> str:
    rules = [
        NftablesRule("input", addresses, 'iifname != "lo" counter drop')
    ]  # a reset arrives there, in the peer's name
    if resets:
        rules.append(NftablesRule("output", addresses, _RESET))
    return creation_script(_TABLE, [*rules, NftablesRule("output", addresses)])


def _heal(cluster: DrilledCluster, pod: Object) -> None:
    """Removes the pod's rules. Those of a pod that has been replaced went with it."""
    try:
        code, output = cluster.in_network(pod, ("nft", "-f", "-"), deletion_script(_TABLE))
    except RigError:
        return
    if code:
        raise RigError(f"The partition of {name_of(pod)} could not be healed.", evidence=output[-300:])
