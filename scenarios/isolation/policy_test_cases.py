"""Test cases for network policy semantics: manifests, the order of their application, and the expected connections."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from sim.policies.nftables import Established

from .checks.policy_test_case import Case, PolicyStep

_MANIFESTS = Path(__file__).parent / "cases"

_GUIDE = "Kubernetes documentation, Network Policies"
_TESTS = "kubernetes/kubernetes test/e2e/network/netpol"
_CYCLONUS = "mattfenwick/cyclonus, generated test cases"
_GRANTED = {"access": "granted"}


def _at(name: str) -> Path:
    return _MANIFESTS / f"{name}.yaml"


def _step(
    manifests: str = "", *, open_: str = "", closed: str = "", **labels: Mapping[str, Mapping[str, str]]
) -> PolicyStep:
    """A step of a case. Connections are separated by commas; one without a port is to TCP 80."""
    return PolicyStep(_at(manifests) if manifests else None, open=_edges(open_), closed=_edges(closed), **labels)


def _edges(text: str) -> tuple[str, ...]:
    found = []
    for edge in filter(None, (part.strip() for part in text.split(","))):
        words = edge.split()
        found.append(" ".join(words if len(words) == 4 else [*words, "TCP", "80"]))
    return tuple(found)


@dataclass(frozen=True, slots=True)
class Described:
    """A test case with its claim and source for reports."""

    name: str
    claim: str
    source: str
    case: Case


def _described(name: str, claim: str, source: str, *steps: PolicyStep, case: Case | None = None) -> Described:
    return Described(name, claim, source, case or Case(steps))


CASES: tuple[Described, ...] = (
    _described(
        "no-policies",
        "Without policies every pod can connect to every other.",
        _TESTS,
        _step(open_="x/a x/b, x/a y/b, z/c x/a, y/b x/a UDP 81"),
    ),
    _described(
        "default-deny-ingress",
        "Under default-deny ingress, pods accept no connection but can still connect to other pods.",
        _TESTS,
        _step("deny-ingress", open_="x/a y/b, y/a z/b", closed="y/b x/a, x/b x/a, z/a x/c UDP 80"),
    ),
    _described(
        "default-deny-both",
        "Under default-deny ingress and egress, pods can neither open nor accept connections.",
        _TESTS,
        _step("deny-both", open_="y/a z/b", closed="y/b x/a, x/a y/b, x/a x/b, x/c z/a UDP 80"),
    ),
    _described(
        "deny-and-allow",
        "Policies are additive: an allow rule overrides a default deny, whichever is applied first.",
        f"{_TESTS}; {_CYCLONUS}",
        _step("stacked-deny-first", open_="y/b x/a", closed="z/b x/a, x/b x/a, y/b x/b"),
        _step("stacked-allow-first", open_="y/b x/a", closed="z/b x/a, x/b x/a, y/b x/b"),
    ),
    _described(
        "both-ends",
        "A connection needs both the source's egress and the target's ingress to allow it; either alone is not enough.",
        _CYCLONUS,
        _step("egress-only", open_="x/a y/a", closed="x/a y/b, z/a y/b, x/a z/a"),
        _step("ingress-only", open_="x/b y/b", closed="x/a y/b, z/a y/b"),
    ),
    _described(
        "empty-ingress",
        "An omitted, empty or null ingress list denies all ingress; one empty rule allows all.",
        _CYCLONUS,
        _step("ingress-empty-list", closed="x/b x/a, y/a x/a UDP 81", open_="x/a y/a"),
        _step("ingress-null", closed="x/b x/a, y/a x/a UDP 81", open_="x/a y/a"),
        _step("ingress-omitted", closed="x/b x/a, y/a x/a UDP 81", open_="x/a y/a"),
        _step("ingress-empty-rule", open_="x/b x/a, y/a x/a UDP 81, z/c x/a TCP 81"),
    ),
    _described(
        "types-omitted",
        "Without policyTypes a policy applies to ingress, and to egress only if it has egress rules.",
        f"{_GUIDE}; API reference, policyTypes",
        _step("types-omitted", open_="x/a y/a", closed="y/a x/a"),
        _step("types-omitted-egress-rules", open_="x/a x/b", closed="y/a x/a, x/a y/a, x/a x/c"),
    ),
    _described(
        "both-or-either-selector",
        "A namespace selector and a pod selector in one peer must both match; in two peers, either is enough.",
        f"{_GUIDE}, Behavior of to and from selectors",
        _step("both-selectors", open_="y/b x/a", closed="y/a x/a, x/b x/a, z/b x/a"),
        _step("either-selector", open_="y/b x/a, y/a x/a, x/b x/a", closed="z/b x/a, x/c x/a"),
    ),
    _described(
        "own-namespace",
        "A pod selector without a namespace selector selects pods in the policy's own namespace.",
        _CYCLONUS,
        _step("own-namespace", open_="x/b x/a", closed="y/b x/a, z/b x/a, x/c x/a"),
    ),
    _described(
        "every-namespace",
        "An empty namespace selector selects every namespace.",
        _TESTS,
        _step("every-namespace", open_="x/b x/a, y/a x/a, z/c x/a TCP 81"),
    ),
    _described(
        "expressions",
        "Selectors with In, NotIn, Exists, DoesNotExist or the namespace name label match exactly the specified pods.",
        _TESTS,
        _step("expression-in", open_="x/b x/a, z/b x/a", closed="y/b x/a, x/c x/a"),
        _step("expression-not-in", open_="y/a x/a, z/b x/a", closed="x/b x/a, y/c x/a"),
        _step("expression-exists", open_="y/b x/a", closed="y/a x/a, x/b x/a"),
        _step("expression-absent", open_="y/a x/a, x/b x/a", closed="y/b x/a"),
        _step("namespace-by-name", open_="z/a x/a, z/c x/a", closed="y/a x/a, x/b x/a"),
    ),
    _described(
        "ip-block",
        "An ipBlock of a single address allows only that address.",
        _TESTS,
        _step("ip-block", open_="y/b x/a", closed="y/a x/a, x/b x/a, z/b x/a"),
    ),
    _described(
        "ip-block-except",
        "An ipBlock does not allow the addresses in its except list.",
        _TESTS,
        _step("ip-except", open_="y/a x/a, x/b x/a", closed="y/b x/a, y/b x/a UDP 80"),
    ),
    _described(
        "excepted-but-allowed",
        "An except list applies only to its own peer: another peer or rule can still allow the same address.",
        f"{_TESTS}, extended",
        _step("ip-except-other-peer", open_="y/b x/a, y/b x/a TCP 81, y/a x/a"),
        _step("ip-except-other-rule", open_="y/b x/a, y/a x/a TCP 81", closed="y/b x/a TCP 81, y/b x/a UDP 80"),
    ),
    _described(
        "udp-only",
        "A rule for UDP allows no TCP.",
        _TESTS,
        _step("udp-only", open_="y/b x/a UDP 80", closed="y/b x/a, y/b x/a UDP 81, x/b x/a TCP 81"),
    ),
    _described(
        "sctp-only",
        "A rule for SCTP allows neither TCP nor UDP.",
        _TESTS,
        case=Case(
            (_step("sctp-only", closed="y/b x/a, y/b x/a UDP 80"),),
            note="SCTP itself was not probed: the kernel may lack it, so only the policy evaluator covers it",
        ),
    ),
    _described(
        "omitted-fields",
        "A port without a protocol means TCP; a protocol without a port means all of its ports.",
        _CYCLONUS,
        _step("protocol-omitted", open_="y/b x/a", closed="y/b x/a UDP 80, y/b x/a TCP 81"),
        _step("port-omitted", open_="y/b x/a UDP 80, y/b x/a UDP 81", closed="y/b x/a, y/b x/a TCP 81"),
    ),
    _described(
        "port-range",
        "A port range includes both bounds and nothing beyond; an endPort below its port is rejected on loading.",
        f"{_GUIDE}, Targeting a range of ports",
        case=Case(
            (
                _step(
                    "end-port",
                    open_="y/b x/a TCP 82, y/b x/a TCP 83, y/b x/a TCP 84",
                    closed="y/b x/a TCP 81, y/b x/a TCP 85, y/b x/a",
                ),
            ),
            more_ports=(82, 83, 84, 85),
            refused=(_at("end-port-below"), "spec.ingress[0].ports[0].endPort"),
        ),
    ),
    _described(
        "named-port",
        "A named port means the target pod's port of that name; an unknown name, or one of another protocol, "
        "matches no port.",
        _CYCLONUS,
        _step("named-port", open_="y/b x/a TCP 81", closed="y/b x/a, y/b x/a UDP 81"),
        _step("named-port-unknown", closed="y/b x/a, y/b x/a TCP 81, y/b x/a UDP 80"),
        _step("named-port-wrong-protocol", closed="y/b x/a, y/b x/a UDP 80, y/b x/a TCP 81"),
    ),
    _described(
        "update-and-delete",
        "Updating a policy, and then deleting it, changes the allowed connections each time, within seconds.",
        _TESTS,
        _step("update-first", open_="y/b x/a", closed="z/b x/a"),
        _step("update-second", open_="z/b x/a", closed="y/b x/a"),
        _step(open_="y/b x/a, z/b x/a, x/b x/a"),
    ),
    _described(
        "pod-label-flip",
        "A pod is allowed once it gets the selected label, and denied again when it loses it.",
        f"{_TESTS}; {_CYCLONUS}",
        _step("by-pod-label", closed="y/b x/a, z/a x/a"),
        _step("by-pod-label", open_="y/b x/a", closed="z/a x/a", pod_labels={"y/b": _GRANTED}),
        _step("by-pod-label", closed="y/b x/a, z/a x/a"),
    ),
    _described(
        "namespace-label-flip",
        "A namespace's pods are allowed once it gets the selected label, and denied again when it loses it.",
        f"{_TESTS}; {_CYCLONUS}",
        _step("by-namespace-label", closed="y/b x/a, z/a x/a"),
        _step("by-namespace-label", open_="y/b x/a, y/a x/a", closed="z/a x/a", namespace_labels={"y": _GRANTED}),
        _step("by-namespace-label", closed="y/b x/a, z/a x/a"),
    ),
    _described(
        "first-packet",
        "A container is isolated from its first packet, at its first start and after a restart.",
        f"{_GUIDE}, Pod lifecycle",
        case=Case(
            (_step("from-first-packet", open_="x/a x/b", closed="x/a y/b, x/a x/c"),),
            extras=frozenset({"first packets"}),
        ),
    ),
    _described(
        "established-survives",
        "In the default mode, as in most network plugins, an established connection survives a new denial; new "
        "connections are denied.",
        f"{_GUIDE}: undefined by the API; kubernetes-sigs/kube-network-policies",
        case=Case(
            (_step(open_="y/b x/a"), _step("deny-both", closed="y/b x/a")),
            extras=frozenset({"flow"}),
        ),
    ),
    _described(
        "established-is-cut",
        "In strict mode, a new denial also cuts an established connection.",
        f"{_GUIDE}: undefined by the API; kubernetes-sigs/kube-network-policies",
        case=Case(
            (_step(open_="y/b x/a"), _step("deny-both", closed="y/b x/a")),
            extras=frozenset({"flow"}),
            established=Established.CUT,
        ),
    ),
    _described(
        "replies",
        "Replies on an allowed connection need no rule of their own.",
        f"{_GUIDE}: connections, not packets, are allowed",
        _step("replies", open_="x/a y/b, x/a y/b UDP 80, z/a y/b UDP 81", closed="y/b x/a, z/a x/a, y/b z/a"),
    ),
    _described(
        "loopback",
        "A pod under default-deny ingress and egress can still connect to itself on 127.0.0.1.",
        _TESTS,
        case=Case((_step("deny-both", closed="y/b x/a, x/a y/b"),), extras=frozenset({"loopback"})),
    ),
    _described(
        "node-probes",
        "The node can connect to a pod under default-deny ingress and egress, so that no policy breaks the "
        "kubelet's probes.",
        "kubernetes-sigs/kube-network-policies",
        _step(open_="node x/a, node x/b TCP 81, y/b x/a"),
        _step("deny-both", open_="node x/a, node x/b TCP 81, node x/c UDP 80", closed="y/b x/a, x/b x/a"),
    ),
    _described(
        "dns",
        "Under default-deny egress a pod cannot resolve names; with UDP and TCP 53 to the cluster DNS allowed "
        "it can, over either.",
        f"{_CYCLONUS}, adapted",
        case=Case(
            (
                _step(open_="x/a y/b"),
                _step("deny-both", closed="x/a y/b"),
                _step("dns-udp-and-tcp", closed="x/a y/b"),
            ),
            extras=frozenset({"names"}),
        ),
    ),
    _described(
        "udp-evidence",
        "A UDP datagram counts as allowed if its listener receives it, and as denied if a running listener does not.",
        "controlplaneio/netassert",
        _step(open_="y/b x/a UDP 80, y/b x/a UDP 81"),
        _step("udp-only", open_="y/b x/a UDP 80", closed="y/b x/a UDP 81"),
        _step("deny-ingress", closed="y/b x/a UDP 80, y/b x/a UDP 81", open_="x/a y/b UDP 80"),
    ),
)
