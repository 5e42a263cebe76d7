"""Manifests that the API server rejects."""

from __future__ import annotations

import copy
from typing import Any

from tests.unit.samples.policies.policy_sample import Manifest, namespace, pod, policy

_DEPLOYMENT: Manifest = {
    "apiVersion": "apps/v1",
    "kind": "Deployment",
    "metadata": {"name": "web"},
    "spec": {
        "selector": {"matchLabels": {"app": "web"}},
        "template": {
            "metadata": {"labels": {"app": "web"}},
            "spec": {"containers": [{"name": "c", "ports": [{"containerPort": 80}]}]},
        },
    },
}


def with_peer(**peer: Any) -> Manifest:
    return policy("x", "p", ingress=[{}, {"from": [{"podSelector": {}}, peer]}])


def with_port(**port: Any) -> Manifest:
    return policy("x", "p", egress=[{"ports": [{"port": 1}, port]}])


def _select(**selector: Any) -> Manifest:
    return policy("x", "p", podSelector=selector)


def _expression(**expression: Any) -> Manifest:
    return _select(matchExpressions=[expression])


def _changed(manifest: Manifest, path: str, value: Any) -> Manifest:
    changed = copy.deepcopy(manifest)
    *parents, last = path.split(".")
    place: Any = changed
    for part in parents:
        place = place[int(part)] if part.isdigit() else place[part]
    if value is None:
        del place[last]
    else:
        place[last] = value
    return changed


_POLICY = policy("x", "p")
_BLOCK = "spec.ingress[1].from[1].ipBlock"
_EGRESS_PORT = "spec.egress[0].ports[1]"

# What is wrong → (manifest, path of the field, part of the error message).
REFUSED: dict[str, tuple[Manifest, str, str]] = {
    "unknown field of spec": (policy("x", "p", ingres=[]), "spec.ingres", "unknown field; did you mean 'ingress'?"),
    "unknown field of the policy": (_changed(_POLICY, "specs", {}), "specs", "did you mean 'spec'?"),
    "unknown field of metadata": (_changed(_POLICY, "metadata.nam", "a"), "metadata.nam", "did you mean 'name'?"),
    "unknown field of a rule": (policy("x", "p", ingress=[{"to": []}]), "spec.ingress[0].to", "unknown field"),
    "unknown field of a peer": (with_peer(pod={}), "spec.ingress[1].from[1].pod", "unknown field"),
    "unknown field of a port": (with_port(ports=1), f"{_EGRESS_PORT}.ports", "did you mean 'port'?"),
    "unknown field of a block": (
        with_peer(ipBlock={"cidr": "1.0.0.0/8", "exept": []}),
        f"{_BLOCK}.exept",
        "did you mean 'except'?",
    ),
    "unknown field of a selector": (
        _select(matchLabel={}),
        "spec.podSelector.matchLabel",
        "did you mean 'matchLabels'?",
    ),
    "unknown field of an expression": (
        _expression(key="a", operator="Exists", value=["a"]),
        "spec.podSelector.matchExpressions[0].value",
        "did you mean 'values'?",
    ),
    "no pod selector": (
        _changed(_POLICY, "spec.podSelector", None),
        "spec.podSelector",
        "required: write 'podSelector: {}'",
    ),
    "null pod selector": (policy("x", "p", podSelector=None), "spec.podSelector", "required"),
    "no spec": (_changed(_POLICY, "spec", None), "spec.podSelector", "required"),
    "no name": (_changed(_POLICY, "metadata.name", None), "metadata.name", "required"),
    "name in capitals": (policy("x", "Deny"), "metadata.name", "'Deny': expected lower-case letters"),
    "name too long": (policy("x", "a" * 254), "metadata.name", "longer than 253"),
    "namespace that is no DNS label": (policy("x.y", "p"), "metadata.namespace", "'x.y': expected lower-case letters"),
    "namespace too long": (policy("x" * 64, "p"), "metadata.namespace", "longer than 63"),
    "spec as a list": (_changed(_POLICY, "spec", []), "spec", "expected a mapping"),
    "ingress as a mapping": (policy("x", "p", ingress={}), "spec.ingress", "expected a list"),
    "rule as text": (policy("x", "p", ingress=["all"]), "spec.ingress[0]", "expected a mapping"),
    "apiVersion extensions/v1beta1": (
        _changed(_POLICY, "apiVersion", "extensions/v1beta1"),
        "apiVersion",
        "expected networking.k8s.io/v1",
    ),
    "apiVersion of the core group": (_changed(_POLICY, "apiVersion", "v1"), "apiVersion", "'v1' is not served"),
    "apiVersion networking.k8s.io/v1beta1": (
        _changed(_POLICY, "apiVersion", "networking.k8s.io/v1beta1"),
        "apiVersion",
        "expected networking.k8s.io/v1",
    ),
    "no apiVersion": (_changed(_POLICY, "apiVersion", None), "apiVersion", "required"),
    "no kind": (_changed(_POLICY, "kind", None), "kind", "required"),
    "unknown policy type": (
        policy("x", "p", policyTypes=["Ingress", "egress"]),
        "spec.policyTypes[1]",
        "'egress': expected one of Ingress, Egress",
    ),
    "three policy types": (
        policy("x", "p", policyTypes=["Ingress", "Egress", "Ingress"]),
        "spec.policyTypes",
        "more than two",
    ),
    "null policy type": (policy("x", "p", policyTypes=[None]), "spec.policyTypes[0]", "nothing: expected one of"),
    "policy types as text": (policy("x", "p", policyTypes="Ingress"), "spec.policyTypes", "expected a list"),
    "label key with a space": (
        _select(matchLabels={"a b": "c"}),
        "spec.podSelector.matchLabels.a b",
        "label key: expected letters",
    ),
    "label key empty": (
        _select(matchLabels={"": "c"}),
        "spec.podSelector.matchLabels",
        "label key: the name must have 1 to 63",
    ),
    "label key too long": (_select(matchLabels={"a" * 64: "c"}), "spec.podSelector.matchLabels", "1 to 63 characters"),
    "label prefix with a capital": (
        _select(matchLabels={"Ex.com/a": "c"}),
        "spec.podSelector.matchLabels",
        "DNS subdomain",
    ),
    "label prefix empty": (_select(matchLabels={"/a": "c"}), "spec.podSelector.matchLabels", "DNS subdomain"),
    "label value with a space": (
        _select(matchLabels={"a": "b c"}),
        "spec.podSelector.matchLabels.a",
        "'b c': expected letters",
    ),
    "label value too long": (_select(matchLabels={"a": "b" * 64}), "spec.podSelector.matchLabels.a", "longer than 63"),
    "label value that ends in a dash": (_select(matchLabels={"a": "b-"}), "spec.podSelector.matchLabels.a", "'b-'"),
    "label value as a number": (
        _select(matchLabels={"a": 1}),
        "spec.podSelector.matchLabels.a",
        "expected text, found 1: put it in quotes",
    ),
    "label value true": (_select(matchLabels={"a": True}), "spec.podSelector.matchLabels.a", "put it in quotes"),
    "invalid policy label": (_changed(_POLICY, "metadata.labels", {"a": "b c"}), "metadata.labels.a", "'b c'"),
    "In without values": (
        _expression(key="a", operator="In"),
        "spec.podSelector.matchExpressions[0].values",
        "required with operator In",
    ),
    "NotIn with no values": (
        _expression(key="a", operator="NotIn", values=[]),
        "spec.podSelector.matchExpressions[0].values",
        "required with operator NotIn",
    ),
    "Exists with values": (
        _expression(key="a", operator="Exists", values=["b"]),
        "spec.podSelector.matchExpressions[0].values",
        "may not be given with operator Exists",
    ),
    "DoesNotExist with values": (
        _expression(key="a", operator="DoesNotExist", values=["b"]),
        "spec.podSelector.matchExpressions[0].values",
        "may not be given with operator DoesNotExist",
    ),
    "operator in small letters": (
        _expression(key="a", operator="in", values=["b"]),
        "spec.podSelector.matchExpressions[0].operator",
        "'in': expected one of In, NotIn",
    ),
    "operator for node affinity only": (
        _expression(key="a", operator="Gt", values=["1"]),
        "spec.podSelector.matchExpressions[0].operator",
        "'Gt'",
    ),
    "no operator": (_expression(key="a"), "spec.podSelector.matchExpressions[0].operator", "required"),
    "no key": (_expression(operator="Exists"), "spec.podSelector.matchExpressions[0].key", "required"),
    "invalid key in an expression": (
        _expression(key="a b", operator="Exists"),
        "spec.podSelector.matchExpressions[0].key",
        "'a b'",
    ),
    "invalid value in an expression": (
        _expression(key="a", operator="In", values=["b", "c d"]),
        "spec.podSelector.matchExpressions[0].values[1]",
        "'c d'",
    ),
    "empty peer": (with_peer(), "spec.ingress[1].from[1]", "must specify a peer"),
    "peer with a null selector": (with_peer(podSelector=None), "spec.ingress[1].from[1]", "must specify a peer"),
    "ipBlock and podSelector in one peer": (
        with_peer(ipBlock={"cidr": "1.0.0.0/8"}, podSelector={}),
        "spec.ingress[1].from[1]",
        "both ipBlock and another peer",
    ),
    "ipBlock and namespaceSelector in one peer": (
        with_peer(ipBlock={"cidr": "1.0.0.0/8"}, namespaceSelector={}),
        "spec.ingress[1].from[1]",
        "both ipBlock and another peer",
    ),
    "invalid label in a peer's selector": (
        with_peer(namespaceSelector={"matchLabels": {"a": "b c"}}),
        "spec.ingress[1].from[1].namespaceSelector.matchLabels.a",
        "'b c'",
    ),
    "no cidr": (with_peer(ipBlock={}), f"{_BLOCK}.cidr", "required"),
    "empty cidr": (with_peer(ipBlock={"cidr": ""}), f"{_BLOCK}.cidr", "required"),
    "cidr without a prefix length": (
        with_peer(ipBlock={"cidr": "10.0.0.1"}),
        f"{_BLOCK}.cidr",
        "'10.0.0.1': must be a CIDR",
    ),
    "prefix length above 32": (with_peer(ipBlock={"cidr": "10.0.0.0/33"}), f"{_BLOCK}.cidr", "'10.0.0.0/33'"),
    "cidr with a netmask": (with_peer(ipBlock={"cidr": "10.0.0.0/255.0.0.0"}), f"{_BLOCK}.cidr", "must be a CIDR"),
    "cidr with an octet above 255": (with_peer(ipBlock={"cidr": "10.0.0.256/32"}), f"{_BLOCK}.cidr", "'10.0.0.256/32'"),
    "cidr with an IPv6 zone": (with_peer(ipBlock={"cidr": "fe80::1%eth0/64"}), f"{_BLOCK}.cidr", "must be a CIDR"),
    "cidr with a host name": (with_peer(ipBlock={"cidr": "example.com/32"}), f"{_BLOCK}.cidr", "must be a CIDR"),
    "except without a prefix length": (
        with_peer(ipBlock={"cidr": "10.0.0.0/8", "except": ["10.1.0.0"]}),
        f"{_BLOCK}.except[0]",
        "'10.1.0.0': must be a CIDR",
    ),
    "except outside of the cidr": (
        with_peer(ipBlock={"cidr": "10.0.0.0/8", "except": ["10.1.0.0/16", "11.0.0.0/16"]}),
        f"{_BLOCK}.except[1]",
        "'11.0.0.0/16': must be a strict subset of cidr (10.0.0.0/8)",
    ),
    "except equal to the cidr": (
        with_peer(ipBlock={"cidr": "10.0.0.0/8", "except": ["10.0.0.0/8"]}),
        f"{_BLOCK}.except[0]",
        "strict subset",
    ),
    "except larger than the cidr": (
        with_peer(ipBlock={"cidr": "10.0.0.0/8", "except": ["10.0.0.0/7"]}),
        f"{_BLOCK}.except[0]",
        "strict subset",
    ),
    "except in IPv6 for an IPv4 cidr": (
        with_peer(ipBlock={"cidr": "10.0.0.0/8", "except": ["::/16"]}),
        f"{_BLOCK}.except[0]",
        "strict subset",
    ),
    "null in except": (
        with_peer(ipBlock={"cidr": "10.0.0.0/8", "except": [None]}),
        f"{_BLOCK}.except[0]",
        "nothing: expected",
    ),
    "protocol in small letters": (
        with_port(protocol="tcp"),
        f"{_EGRESS_PORT}.protocol",
        "'tcp': expected one of TCP, UDP, SCTP",
    ),
    "unknown protocol": (with_port(protocol="ICMP"), f"{_EGRESS_PORT}.protocol", "'ICMP'"),
    "port 0": (with_port(port=0), f"{_EGRESS_PORT}.port", "0: must be between 1 and 65535"),
    "port 65536": (with_port(port=65536), f"{_EGRESS_PORT}.port", "must be between 1 and 65535"),
    "port as a fraction": (with_port(port=80.5), f"{_EGRESS_PORT}.port", "expected a whole number"),
    "port as a boolean": (with_port(port=True), f"{_EGRESS_PORT}.port", "expected a whole number"),
    "port number in quotes": (with_port(port="80"), f"{_EGRESS_PORT}.port", "'80': expected at least one letter"),
    "port name too long": (with_port(port="a-port-too-long1"), f"{_EGRESS_PORT}.port", "1 to 15 characters"),
    "empty port name": (with_port(port=""), f"{_EGRESS_PORT}.port", "1 to 15 characters"),
    "port name in capitals": (with_port(port="HTTP"), f"{_EGRESS_PORT}.port", "'HTTP': expected lower-case letters"),
    "port name that ends in a dash": (with_port(port="web-"), f"{_EGRESS_PORT}.port", "'web-'"),
    "port name with two dashes in a row": (with_port(port="a--b"), f"{_EGRESS_PORT}.port", "'a--b'"),
    "endPort below port": (
        with_port(port=90, endPort=80),
        f"{_EGRESS_PORT}.endPort",
        "80: must be greater than or equal to port (90)",
    ),
    "endPort too big": (with_port(port=90, endPort=65536), f"{_EGRESS_PORT}.endPort", "must be between 1 and 65535"),
    "endPort without port": (with_port(endPort=80), f"{_EGRESS_PORT}.endPort", "may not be given without port"),
    "endPort with a named port": (
        with_port(port="http", endPort=80),
        f"{_EGRESS_PORT}.endPort",
        "port must be a number",
    ),
    "endPort as text": (with_port(port=80, endPort="90"), f"{_EGRESS_PORT}.endPort", "expected a whole number"),
    "invalid name of a namespace": (namespace("X"), "metadata.name", "'X'"),
    "invalid label of a namespace": (namespace("x", {"a": "b c"}), "metadata.labels.a", "'b c'"),
    "invalid apiVersion of a namespace": (_changed(namespace("x"), "apiVersion", "v2"), "apiVersion", "expected v1"),
    "invalid label of a pod": (pod("x", "a", None, {"a": "-"}), "metadata.labels.a", "'-'"),
    "invalid port number of a pod": (
        _changed(pod("x", "a"), "spec.containers.0.ports.0.containerPort", 0),
        "spec.containers[0].ports[0].containerPort",
        "between 1 and 65535",
    ),
    "pod port without a number": (
        _changed(pod("x", "a"), "spec.containers.0.ports.0.containerPort", None),
        "spec.containers[0].ports[0].containerPort",
        "required",
    ),
    "invalid port name of a pod": (
        _changed(pod("x", "a"), "spec.containers.0.ports.1.name", "A"),
        "spec.containers[0].ports[1].name",
        "'A'",
    ),
    "invalid protocol of a pod's port": (
        _changed(pod("x", "a"), "spec.containers.0.ports.1.protocol", "tcp"),
        "spec.containers[0].ports[1].protocol",
        "'tcp'",
    ),
    "invalid address of a pod": (pod("x", "a", "10.0.0"), "status.podIP", "'10.0.0': expected an IP address"),
    "outdated apiVersion of a Deployment": (
        _changed(_DEPLOYMENT, "apiVersion", "extensions/v1beta1"),
        "apiVersion",
        "expected apps/v1",
    ),
    "Deployment without a selector": (_changed(_DEPLOYMENT, "spec.selector", None), "spec.selector", "required"),
    "Deployment whose selector does not match its template": (
        _changed(_DEPLOYMENT, "spec.selector.matchLabels.app", "api"),
        "spec.template.metadata.labels",
        "does not match the pod's labels",
    ),
    "Deployment without a template": (_changed(_DEPLOYMENT, "spec.template", None), "spec.template", "required"),
    "negative replicas": (_changed(_DEPLOYMENT, "spec.replicas", -1), "spec.replicas", "-1: may not be negative"),
    "invalid label in a Deployment's template": (
        _changed(_DEPLOYMENT, "spec.template.metadata.labels.b", "c d"),
        "spec.template.metadata.labels.b",
        "'c d'",
    ),
}
