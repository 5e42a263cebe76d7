"""Sets the net tick of all nodes: how soon they consider a silent peer dead."""

from __future__ import annotations

from collections.abc import Sequence

from sim.clock import Clock
from sim.errors import Unreachable
from sim.servers.endpoint import Exec
from sim.servers.rabbitmq.administration.erlang import evaluate
from sim.support.waiting import poll

_DEADLINE_S = 30.0
_RETRY_S = 0.25
_SET_TICK = (
    "rpc:multicall(net_kernel, set_net_ticktime, [{0}, 0], 5000), timer:sleep(1500),"
    " length([T || T <- element(1, rpc:multicall(net_kernel, get_net_ticktime, [], 5000)), T =:= {0}])."
)
"""Sets the tick on every connected node, and returns how many still have it 1.5 s later."""


def set_net_tick(nodes: Sequence[str], execute: Exec, clock: Clock, tick_s: int) -> None:
    """Set all nodes in one call, then check that each kept the value.

    Before a node makes an RPC to a peer it sets that peer's tick to its own (``rabbit_misc:rpc_call``), which happens
    repeatedly while virtual hosts are reconciled. If nodes were set one by one, the first could be reset by the others.
    """

    def set_on_all() -> str | None:
        """None when it worked, else the last node's answer."""
        said = ""
        for node in nodes:
            try:
                said = evaluate(execute, node, _SET_TICK.format(tick_s))
            except Unreachable as error:  # the node may be restarting
                said = f"{error.what} {error.evidence}"
                continue
            if said == str(len(nodes)):
                return None
        return said

    said = poll(set_on_all, clock, deadline_s=_DEADLINE_S, satisfied=lambda said: said is None, poll_s=_RETRY_S)
    if said is not None:
        raise Unreachable(
            f"Not all nodes kept a net tick of {tick_s} s within {_DEADLINE_S:g} s.", evidence=said[-300:]
        )
