"""The nftables ruleset that enforces policies in a pod's network namespace, and how its counters are read."""

from __future__ import annotations

import json
import shutil
import subprocess
from pathlib import Path

import pytest

from sim.errors import RigError
from sim.policies.counters import Tally, read_counters
from sim.policies.matching import resolve
from sim.policies.nftables import Established, render_removal, render_ruleset, rule_comment
from sim.policies.objects import (
    Direction,
    IPBlock,
    LabelSelector,
    Namespace,
    NetworkPolicy,
    Peer,
    Pod,
    PodPort,
    PolicyCluster,
    PolicyRule,
    PortRule,
    Protocol,
    RuleRef,
)

_BOTH = (Direction.INGRESS, Direction.EGRESS)
_WEB = Pod("web", "shop", {"app": "web"}, ("10.0.0.2",), (PodPort(8080, Protocol.TCP, "http"),))
_DB = Pod("db", "shop", {"app": "db"}, ("10.0.0.3", "fd00::3"), (PodPort(3306, Protocol.TCP, "sql"),))
_DNS = Pod(
    "dns", "kube-system", {"k8s-app": "dns"}, ("127.0.0.11",), (PodPort(53, Protocol.UDP), PodPort(53, name="named"))
)
_DENY = NetworkPolicy("deny-all", "shop", policy_types=_BOTH)
_NAMED_DNS = Peer(LabelSelector.of({"k8s-app": "dns"}), LabelSelector.of())


def _cluster(*policies: NetworkPolicy) -> PolicyCluster:
    namespaces = (Namespace.named("shop"), Namespace.named("kube-system"))
    return PolicyCluster(namespaces, (_WEB, _DB, _DNS), policies, node_addresses=("10.0.0.1",))


def _text(pod: Pod, *policies: NetworkPolicy, established: Established = Established.SURVIVES) -> str:
    return render_ruleset(resolve(_cluster(*policies)), pod, established)


def _chain(text: str, direction: str) -> list[str]:
    inside = text.split(f"  chain {direction} {{\n")[1].split("  }\n", maxsplit=1)[0]
    return [line.strip() for line in inside.splitlines()]


def test_ruleset_under_deny_all_accepts_only_loopback_replies_and_the_node() -> None:
    """The former table is replaced in the same transaction."""
    dns_drop = 'counter drop comment "drop egress"'
    original = 'oifname "lo" ct direction original ct original ip daddr 127.0.0.11'
    assert (
        _text(_WEB, _DENY)
        == f"""\
add table inet sim_policy
delete table inet sim_policy
table inet sim_policy {{
  chain ingress {{
    type filter hook input priority filter; policy accept;
    iifname "lo" accept
    ct state invalid drop
    ct state established,related accept
    ip saddr {{ 10.0.0.1 }} counter accept comment "node ingress"
    counter drop comment "drop ingress"
  }}
  chain egress {{
    type filter hook output priority filter; policy accept;
    {original} {dns_drop}
    oifname "lo" accept
    ct state invalid drop
    ct state established,related accept
    counter drop comment "drop egress"
  }}
}}
"""
    )


def test_direction_without_a_policy_drops_nothing_but_tracks_connections() -> None:
    """They must be known as established once a policy isolates this direction."""
    text = _text(_WEB, NetworkPolicy("in", "shop"))
    tracked = "ct state established,related accept"
    assert _chain(text, "egress") == ["type filter hook output priority filter; policy accept;", tracked]
    assert "drop" in text
    assert "drop" not in _text(_DNS, _DENY)


def test_rules_use_one_address_set_per_peer_and_address_family() -> None:
    peer = Peer(LabelSelector.of({"app": "db"}))
    rule = PolicyRule(
        (peer,), (PortRule(Protocol.TCP, 1), PortRule(Protocol.TCP, 80, 90), PortRule(Protocol.TCP, 85, 91))
    )
    text = _text(_WEB, NetworkPolicy("a", "shop", ingress=(rule, PolicyRule((peer,)))))
    assert text.count("set peer") == 2  # the same peer twice, in two address families
    assert "elements = { 10.0.0.3 }" in text
    assert "elements = { fd00::3 }" in text
    assert _chain(text, "ingress")[5:] == [
        'ip saddr @peer1_v4 tcp dport { 1, 80-91 } counter accept comment "shop/a ingress[0]"',
        'ip6 saddr @peer2_v6 tcp dport { 1, 80-91 } counter accept comment "shop/a ingress[0]"',
        'ip saddr @peer1_v4 counter accept comment "shop/a ingress[1]"',
        'ip6 saddr @peer2_v6 counter accept comment "shop/a ingress[1]"',
        'counter drop comment "drop ingress"',
    ]


@pytest.mark.parametrize(
    ("excluded", "elements"),
    [
        ((), "10.0.0.0/8"),
        (("10.1.0.0/16",), "10.0.0.0-10.0.255.255, 10.2.0.0-10.255.255.255"),
        (("10.0.0.0/9",), "10.128.0.0-10.255.255.255"),
        (("10.128.0.0/9",), "10.0.0.0-10.127.255.255"),
        (("10.1.0.0/16", "10.1.2.0/24"), "10.0.0.0-10.0.255.255, 10.2.0.0-10.255.255.255"),
        (("10.0.0.0/9", "10.128.0.0/10", "10.192.0.0/11", "10.224.0.1/32"), "10.224.0.0, 10.224.0.2-10.255.255.255"),
    ],
)
def test_excepted_addresses_are_removed_from_their_own_peer_only(excluded: tuple[str, ...], elements: str) -> None:
    """Another peer of the same rule may still allow them."""
    peers = (Peer(ip_block=IPBlock("10.0.0.0/8", excluded)), Peer(ip_block=IPBlock("10.1.2.3/32")))
    text = _text(_WEB, NetworkPolicy("a", "shop", ingress=(PolicyRule(peers),)))
    assert f"flags interval\n    elements = {{ {elements} }}" in text.replace(",\n                 ", ", ")
    assert "elements = { 10.1.2.3/32 }" in text


def test_named_port_is_the_pods_own_for_ingress_and_the_destinations_for_egress() -> None:
    incoming = NetworkPolicy("in", "shop", ingress=(PolicyRule((), (PortRule(Protocol.TCP, "http"),)),))
    outgoing = NetworkPolicy(
        "out", "shop", policy_types=(Direction.EGRESS,), egress=(PolicyRule((), (PortRule(Protocol.TCP, "sql"),)),)
    )
    text = _text(_WEB, incoming, outgoing)
    assert 'tcp dport 8080 counter accept comment "shop/in ingress[0]"' in _chain(text, "ingress")
    assert "elements = { 10.0.0.3 . 3306 }" in text
    assert "ip daddr . tcp dport @named1_v4 counter accept" in text
    unknown = NetworkPolicy("in", "shop", ingress=(PolicyRule((), (PortRule(Protocol.UDP, "http"),)),))
    assert "shop/in ingress[0]" not in _text(_WEB, unknown)


@pytest.mark.parametrize(
    ("ports", "matches"),
    [
        ((), [""]),
        ((PortRule(Protocol.UDP, 53),), ["meta l4proto udp ct original proto-dst 53 "]),
        ((PortRule(Protocol.TCP),), ["meta l4proto tcp "]),
        ((PortRule(Protocol.TCP, 9),), ["meta l4proto tcp ct original proto-dst 9 "]),
        (
            (PortRule(Protocol.TCP, "named"), PortRule(Protocol.TCP, 80, 90), PortRule(Protocol.UDP, "nobody")),
            ["meta l4proto tcp ct original proto-dst { 53, 80-90 } "],
        ),
    ],
)
def test_rules_for_the_engines_dns_server_come_before_the_loopback_rule(
    ports: tuple[PortRule, ...], matches: list[str]
) -> None:
    """They match the original destination, because the engine redirects DNS to another port on loopback."""
    allow = NetworkPolicy("dns", "shop", policy_types=(Direction.EGRESS,), egress=(PolicyRule((_NAMED_DNS,), ports),))
    chain = _chain(_text(_WEB, allow), "egress")
    to = 'oifname "lo" ct direction original ct original ip daddr 127.0.0.11 '
    accepted = [f'{to}{match}counter accept comment "shop/dns egress[0]"' for match in matches]
    assert chain[1 : len(matches) + 3] == [*accepted, f'{to}counter drop comment "drop egress"', 'oifname "lo" accept']


def test_engines_dns_server_is_blocked_if_only_other_peers_are_allowed() -> None:
    rule = PolicyRule((Peer(LabelSelector.of({"app": "db"})),))
    chain = _chain(_text(_WEB, NetworkPolicy("db", "shop", policy_types=(Direction.EGRESS,), egress=(rule,))), "egress")
    assert chain[1].endswith('daddr 127.0.0.11 counter drop comment "drop egress"')


@pytest.mark.parametrize(("excluded", "left"), [("10.1.2.2/32", "10.1.2.3"), ("10.1.2.3/32", "10.1.2.2")])
def test_exception_may_leave_a_single_address_of_a_block(excluded: str, left: str) -> None:
    peer = Peer(ip_block=IPBlock("10.1.2.2/31", (excluded,)))
    assert f"elements = {{ {left} }}" in _text(_WEB, NetworkPolicy("a", "shop", ingress=(PolicyRule((peer,)),)))


def test_established_cut_accepts_replies_and_checks_all_other_packets_again() -> None:
    lines = _chain(_text(_WEB, _DENY, established=Established.CUT), "ingress")
    assert lines[3:5] == ["ct state established ct direction reply accept", "ct state related accept"]
    assert "ct state established,related accept" not in lines


def test_neighbour_discovery_is_accepted_only_for_pods_with_an_ipv6_address() -> None:
    assert "icmpv6 type { nd-" in _text(_DB, _DENY)
    assert "icmpv6" not in _text(_WEB, _DENY)


def test_ruleset_for_a_pod_of_another_cluster_raises_key_error() -> None:
    with pytest.raises(KeyError, match="other/pod"):
        render_ruleset(resolve(_cluster()), Pod("pod", "other"))


def test_rule_comments_for_long_policy_names_are_shortened_and_unique() -> None:
    """The kernel keeps 128 bytes; a policy's name may have 253."""
    assert rule_comment(RuleRef(f"shop/{'a' * 104}", Direction.INGRESS, 0)).endswith("a ingress[0]")
    long = [rule_comment(RuleRef(f"shop/{'a' * 240}{end}", Direction.INGRESS, 0)) for end in "xy"]
    assert len(set(long)) == 2
    assert all(len(comment.encode()) <= 120 for comment in long)


def _answer(*rules: dict[str, object]) -> str:
    return json.dumps(
        {"nftables": [{"metainfo": {}}, {"table": {"name": "sim_policy"}}, *({"rule": r} for r in rules)]}
    )


def _rule(comment: str, packets: int, table: str = "sim_policy") -> dict[str, object]:
    counter = {"counter": {"packets": packets, "bytes": packets * 60}}
    return {"table": table, "chain": "ingress", "comment": comment, "expr": [counter, {"accept": None}]}


def test_counters_are_summed_by_rule_and_other_tables_are_ignored() -> None:
    policy = NetworkPolicy("a" * 250, "shop", ingress=(PolicyRule(),))
    ref = RuleRef(policy.full_name, Direction.INGRESS, 0)
    answer = _answer(
        _rule(rule_comment(ref), 1),
        _rule(rule_comment(ref), 2),
        _rule("drop ingress", 5),
        _rule("node ingress", 7),
        _rule("foreign", 9, table="sim_fault"),
        {"table": "sim_policy", "chain": "ingress", "expr": [{"drop": None}]},
    )
    counters = read_counters(answer, [policy])
    assert counters.allowed == {ref: Tally(3, 180)}
    assert counters.dropped == {Direction.INGRESS: Tally(5, 300)}
    assert counters.from_node == Tally(7, 420)


@pytest.mark.parametrize("answer", ["", "Error: No such file or directory", "[]", '{"nftables": [1]}', "{}"])
def test_unreadable_nft_output_is_a_rig_error(answer: str) -> None:
    with pytest.raises(RigError, match="could not be read"):
        read_counters(answer, [])


def test_counter_of_an_unknown_policy_is_a_rig_error() -> None:
    with pytest.raises(RigError, match="no policy has: 'shop/gone ingress\\[0\\]'"):
        read_counters(_answer(_rule("shop/gone ingress[0]", 1)), [])


def _run_in_new_namespace(script: str, text: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        ["unshare", "-rn", "sh", "-c", script], input=text, capture_output=True, text=True, check=False
    )


_CAN_NFT = (
    shutil.which("nft") is not None
    and shutil.which("unshare") is not None
    and _run_in_new_namespace("nft list ruleset", "").returncode == 0
)


@pytest.mark.skipif(not _CAN_NFT, reason="needs nft and a network namespace of its own")
@pytest.mark.parametrize("established", Established)
def test_nft_accepts_the_ruleset_replaces_its_table_and_keeps_others(tmp_path: Path, established: Established) -> None:
    peers = (
        Peer(LabelSelector.of({"app": "db"})),
        Peer(ip_block=IPBlock("0.0.0.0/0", ("10.0.0.0/8", "255.255.255.255/32"))),
        Peer(ip_block=IPBlock("::/0", ("fd00::/8",))),
    )
    ports = (PortRule(Protocol.TCP, "http"), PortRule(Protocol.UDP), PortRule(Protocol.SCTP, 9, 12))
    sql = (PortRule(Protocol.TCP, "sql"), PortRule(Protocol.UDP, 53))
    policy = NetworkPolicy(
        "a",
        "shop",
        policy_types=_BOTH,
        ingress=(PolicyRule(peers, ports), PolicyRule()),
        egress=(PolicyRule(peers, sql), PolicyRule((), sql)),
    )
    text = _text(_DB, policy, established=established)
    file = tmp_path / "table.nft"
    file.write_text(text, encoding="utf-8")
    script = f"nft add table inet other && nft -c -f {file} && nft -f {file} && nft -f {file} && nft -j list ruleset"
    done = _run_in_new_namespace(script, "")
    assert done.returncode == 0, done.stderr
    counters = read_counters(done.stdout, [policy])
    assert set(counters.allowed) == {RuleRef("shop/a", d, i) for d in Direction for i in (0, 1)}
    assert set(counters.dropped) == set(Direction)
    tables = [item["table"]["name"] for item in json.loads(done.stdout)["nftables"] if "table" in item]
    assert sorted(tables) == ["other", "sim_policy"]
    removed = _run_in_new_namespace("nft -f - && nft list ruleset", text + render_removal())
    assert (removed.returncode, removed.stdout) == (0, "")
