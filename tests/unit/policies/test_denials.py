"""Connections that audited network policies would have denied, as counted by nftables."""

from __future__ import annotations

import json

import pytest

from sim.errors import RigError
from sim.policies.denials import NODE, Denial, denials
from sim.policies.matching import Resolved, resolve
from sim.policies.nftables import render_ruleset
from sim.policies.objects import Direction, NetworkPolicy, Pod, PolicyCluster, Protocol

_WEB = Pod("web", "shop", {"app": "web"}, ("10.0.0.2",))
_DB = Pod("db", "shop", {"app": "db"}, ("10.0.0.3", "fd00::3"))
_SHUT = NetworkPolicy("shut", "shop", policy_types=tuple(Direction))


def _resolved(*, audited: bool = True) -> Resolved:
    return resolve(PolicyCluster((), (_WEB, _DB), (_SHUT,), node_addresses=("10.0.0.1",), audited=audited))


def _set(name: str, *elements: tuple[str, str, int, int]) -> dict[str, object]:
    found = [
        {"elem": {"val": {"concat": [address, protocol, port]}, "counter": {"packets": times, "bytes": 60 * times}}}
        for address, protocol, port, times in elements
    ]
    return {"set": {"name": name, "table": "sim_policy", **({"elem": found} if found else {})}}


def _table(*sets: dict[str, object]) -> str:
    return json.dumps({"nftables": [{"metainfo": {}}, *sets]})


def test_audited_policies_count_denied_packets_without_dropping_them() -> None:
    text = render_ruleset(_resolved(), _DB)
    assert " drop" not in text.replace('comment "drop', "")
    assert text.count("update @denied_") == 4  # both directions, both versions of IP
    assert 'counter accept comment "drop ingress"' in text
    enforced = render_ruleset(_resolved(audited=False), _DB)
    assert "denied_" not in enforced
    assert 'counter drop comment "drop ingress"' in enforced


def test_denial_counted_at_both_pods_is_reported_once() -> None:
    """A peer that is no pod is reported as the node or by its address."""
    tables = {
        "shop/web": _table(_set("denied_egress_v4", ("10.0.0.3", "tcp", 3306, 7), ("10.0.0.1", "udp", 123, 9))),
        "shop/db": _table(
            _set("denied_ingress_v4", ("10.0.0.2", "tcp", 3306, 6), ("192.0.2.7", "tcp", 3306, 1)),
            _set("denied_ingress_v6"),
        ),
    }
    by = ("shop/shut",)
    assert denials(_resolved(), tables) == (
        Denial("shop/web", NODE, Protocol.UDP, 123, 9, by),
        Denial("shop/web", "shop/db", Protocol.TCP, 3306, 7, by),
        Denial("192.0.2.7", "shop/db", Protocol.TCP, 3306, 1, by),
    )


def test_empty_counters_mean_no_denials() -> None:
    assert denials(_resolved(), {"shop/db": _table(_set("denied_ingress_v4"))}) == ()


@pytest.mark.parametrize("answer", ["", "{}", '{"nftables": [{"set": {"name": "denied_egress_v4", "elem": [1]}}]}'])
def test_unreadable_nftables_output_is_a_rig_error(answer: str) -> None:
    with pytest.raises(RigError, match="could not be read"):
        denials(_resolved(), {"shop/db": answer})


def test_new_policies_for_an_audited_cluster_are_enforced() -> None:
    cluster = _resolved().cluster
    assert cluster.audited
    assert not cluster.with_policies(()).audited
