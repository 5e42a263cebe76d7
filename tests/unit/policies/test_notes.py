"""What the policy table adds to its matrix: address blocks, pods without DNS, and policies that are not judged."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from sim.errors import BadInput
from sim.manifests.read.policies import load_manifests
from sim.manifests.read.scalars import unquoted
from sim.policies.address_ranges import OUTSIDE
from sim.policies.matrix import matrix_text
from sim.policies.table import Table, expected_table, table_document
from tests.unit.samples.policies.policy_sample import Manifest, folder, loaded, namespace, pod, policy


def _block(cidr: str, *excluded: str) -> dict[str, Any]:
    return {"ipBlock": {"cidr": cidr, "except": list(excluded)}}


def _open_ports(table: Table, source: str, destination: str) -> list[int]:
    edges = (edge for edge in table.edges if (edge.source, edge.destination) == (source, destination))
    return [edge.asked.port for edge in edges if edge.decision.allowed]


def test_address_blocks_and_their_exceptions_are_places_in_the_table(tmp_path: Path) -> None:
    """Each is represented by an address that lies in no smaller block."""
    rules = {
        "ingress": [{"from": [_block("198.51.100.0/24", "198.51.100.0/26")], "ports": [{"port": 80}]}],
        "egress": [{"to": [_block("192.0.2.7/32")], "ports": [{"port": 5978}]}],
    }
    table = expected_table(loaded(tmp_path, [pod("x", "a"), policy("x", "p", **rules)]).cluster)
    assert table.places == ("x/a", "192.0.2.7/32", "198.51.100.0/24", "198.51.100.0/26", OUTSIDE)
    assert _open_ports(table, "198.51.100.0/24", "x/a") == [80]
    assert _open_ports(table, "198.51.100.0/26", "x/a") == []
    assert _open_ports(table, "x/a", "192.0.2.7/32") == [5978]
    assert _open_ports(table, "x/a", OUTSIDE) == []
    assert not _open_ports(table, "192.0.2.7/32", OUTSIDE)
    ranges = table_document(table)["ranges"]
    assert [each["address"] for each in ranges] == ["192.0.2.7", "198.51.100.64", "198.51.100.1"]
    assert " 3 198.51.100.0/24                    ◐   ·\n" in matrix_text(table)


def test_address_blocks_that_policies_treat_alike_share_one_place(tmp_path: Path) -> None:
    """``0.0.0.0/0`` is represented by an address outside all narrower blocks."""
    private = ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16")
    rules = [{"to": [_block("0.0.0.0/0", *private), _block("203.0.113.0/24")]}]
    manifests = [pod("x", "a"), policy("x", "p", policyTypes=["Egress"], egress=rules)]
    table = expected_table(loaded(tmp_path, manifests).cluster)
    assert table.places == ("x/a", "10.0.0.0/8", "203.0.113.0/24", "198.51.100.1")
    assert "\n10.0.0.0/8 stands for\n  10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16\n" in matrix_text(table)
    assert _open_ports(table, "x/a", "10.0.0.0/8") == []
    assert _open_ports(table, "x/a", "198.51.100.1") != []


def test_block_of_all_ipv6_addresses_is_a_place_in_the_table(tmp_path: Path) -> None:
    rules = [{"from": [_block("::/0")], "ports": [{"port": 80}]}]
    table = expected_table(loaded(tmp_path, [pod("x", "a"), policy("x", "p", ingress=rules)]).cluster)
    assert table.places == ("x/a", "::/0", OUTSIDE)
    assert _open_ports(table, "::/0", "x/a") == [80]
    assert _open_ports(table, OUTSIDE, "x/a") == []


_DNS = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "kube-system"}}}
_DNS_PORT = [{"port": 53, "protocol": "UDP"}]


@pytest.mark.parametrize(
    ("egress", "expected"),
    [
        ([], "cannot reach a DNS server"),
        ([{}], ""),
        ([{"ports": [{"port": 443}]}], "cannot reach a DNS server"),
        ([{"ports": _DNS_PORT}], ""),
        ([{"ports": [{"protocol": "UDP"}]}], ""),
        ([{"ports": [{"port": 53}]}], "only over TCP"),
        ([{"ports": [{"port": 1, "endPort": 99, "protocol": "UDP"}]}], ""),
        ([{"to": [_DNS]}], ""),
        ([{"to": [_DNS | {"podSelector": {"matchLabels": {"k8s-app": "kube-dns"}}}], "ports": _DNS_PORT}], ""),
        (
            [{"to": [{"podSelector": {"matchLabels": {"k8s-app": "kube-dns"}}}], "ports": _DNS_PORT}],
            "cannot reach a DNS server",
        ),
        ([{"to": [{"podSelector": {}}]}], "cannot reach a DNS server"),
        ([{"to": [{"namespaceSelector": {}}]}], ""),
        ([{"to": [{"namespaceSelector": {"matchLabels": {"name": "dns"}}}], "ports": _DNS_PORT}], ""),
        ([{"to": [{"namespaceSelector": {"matchLabels": {"name": "dns"}}}]}], "cannot reach a DNS server"),
        ([{"to": [_block("10.96.0.10/32")], "ports": _DNS_PORT}], ""),
        ([{"to": [_block("0.0.0.0/0", "10.0.0.0/8")]}], "cannot reach a DNS server"),
    ],
)
def test_pods_whose_egress_policies_block_dns_are_named_in_a_note(
    egress: list[Any], expected: str, tmp_path: Path
) -> None:
    bare = {"containers": [{"name": "c"}]}
    manifests = [pod("x", "a") | {"spec": bare}, policy("x", "p", policyTypes=["Egress"], egress=egress)]
    notes = [note for note in loaded(tmp_path, manifests).notes if "DNS" in note]
    assert len(notes) == bool(expected)
    assert all(expected in note and " reach a DNS server " in note for note in notes)


def test_policies_of_other_apis_are_named_as_not_judged(tmp_path: Path) -> None:
    others = [
        ("cilium.io/v2", "CiliumNetworkPolicy"),
        ("projectcalico.org/v3", "NetworkPolicy"),
        ("policy.networking.k8s.io/v1alpha1", "AdminNetworkPolicy"),
        ("apiextensions.k8s.io/v1", "CustomResourceDefinition"),
    ]
    objects: list[Manifest] = [{"apiVersion": api, "kind": kind, "metadata": {"name": "a"}} for api, kind in others]
    manifests = loaded(tmp_path, [pod("x", "a"), *objects])
    assert manifests.notes == manifests.left_out
    (note,) = manifests.notes
    kinds = note.removeprefix("not evaluated, although they also control traffic: ").split(", ")
    assert kinds == [f"1 {kind} ({api})" for api, kind in sorted(others[:3], key=lambda each: each[1])]


@pytest.mark.parametrize(
    ("api", "kind", "correct"),
    [
        ("networking.k8s.io/v1", "Networkpolicy", "NetworkPolicy"),
        ("networking.k8s.io/v1", "NetworkPolicies", "NetworkPolicy"),
        ("apps/v1", "deployment", "Deployment"),
        ("apps/v1", "Deployement", "Deployment"),
        ("v1", "Pods", "Pod"),
        ("batch/v1", "Cronjob", "CronJob"),
    ],
)
def test_misspelt_kind_is_refused_with_its_line_and_the_correct_kind(
    api: str, kind: str, correct: str, tmp_path: Path
) -> None:
    folder(tmp_path, {"a.yaml": f"# first\napiVersion: {api}\nkind: {kind}\nmetadata:\n  name: a\n"})
    with pytest.raises(BadInput, match=f"a.yaml:3:7: .*did you mean '{correct}'"):
        load_manifests(tmp_path)


@pytest.mark.parametrize(
    ("word", "value"),
    [
        *((word, True) for word in ("y", "Yes", "on", "TRUE")),
        *((word, False) for word in ("n", "NO", "off", "False")),
        *((word, word) for word in ("yEs", "12:30", "1e", "0x", "0.1.2", "_1", "0o8", "2001-01-01", "-", "nan")),
        *(("017", 15), ("0o17", 15), ("08", 8), ("0x1F", 31), ("-0b1", -1), ("1_000", 1000), ("1e3", 1000), ("1.", 1)),
        *((".5", 0.5), ("1e-3", 0.001), ("+.5", 0.5), ("123456789012345678901", 123456789012345678901)),
        (".inf", float("inf")),
    ],
)  # fmt: skip
def test_unquoted_yaml_values_have_the_same_type_as_in_kubectl(word: str, value: object) -> None:
    """The expected values are from ``kubectl annotate --local -o json``."""
    assert (unquoted(word), type(unquoted(word))) == (value, type(value))


@pytest.mark.parametrize("word", ["on", "y", "017", "1e3", "0x1F", "1_0", "1.0"])
def test_label_value_that_yaml_does_not_read_as_text_must_be_quoted(word: str, tmp_path: Path) -> None:
    text = "apiVersion: v1\nkind: Pod\nmetadata: {{name: a, labels: {{a: {}}}}}\n"
    folder(tmp_path, {"a.yaml": text.format(f'"{word}"')})
    assert load_manifests(tmp_path).cluster.pods[0].labels == {"a": word}
    folder(tmp_path, {"a.yaml": text.format(word)})
    with pytest.raises(BadInput, match=f"labels.a: expected text, found {word}.*: put it in quotes"):
        load_manifests(tmp_path)


def test_namespace_with_a_number_as_name_is_not_taken_for_an_address_block(tmp_path: Path) -> None:
    table = expected_table(loaded(tmp_path, [namespace("10"), pod("10", "24"), policy("10", "p")]).cluster)
    assert "\n 10\n 1 24 " in matrix_text(table)


def test_yaml_merge_keys_and_standard_tags_are_read_as_in_kubectl(tmp_path: Path) -> None:
    """A mapping's own keys take precedence over merged ones, and an earlier merge over a later one."""
    text = """
        apiVersion: v1
        kind: PodList
        items:
        - &first {apiVersion: v1, kind: !!str Pod, metadata: {name: a, labels: &own {a: "1", b: "2"}}}
        - <<: *first
          metadata: {name: b, labels: {<<: [{b: x}, *own], c: "3"}}
        """
    pods = load_manifests(folder(tmp_path, {"a.yaml": text})).cluster.pods
    assert [dict(each.labels) for each in pods] == [{"a": "1", "b": "2"}, {"a": "1", "b": "x", "c": "3"}]
    folder(tmp_path, {"a.yaml": text.replace("<<: *first", "<<: first")})
    with pytest.raises(BadInput, match=r"a.yaml:6:1: items\[1\]: a merge key takes a mapping"):
        load_manifests(tmp_path)
