"""Loading folders of manifests as a cluster: YAML, JSON, lists, workloads, implied pods, and errors."""

from __future__ import annotations

import json
import os
import textwrap
from dataclasses import replace
from pathlib import Path

import pytest

from sim.documented.backends.preparing import StackOptions, planner
from sim.documented.render.documented import documented_images
from sim.documented.render.policies import policy_files
from sim.errors import BadInput
from sim.manifests.read import files
from sim.manifests.read.policies import load_manifests
from sim.policies.objects import Direction, Pod, PodPort, PolicyCluster, Protocol
from sim.topology.load import read_topology_file
from tests.unit.samples.policies.policy_sample import folder, loaded, namespace, pod, policy


def _names(cluster: PolicyCluster) -> list[str]:
    return [pod.full_name for pod in cluster.pods]


def _refusal(root: Path) -> str:
    with pytest.raises(BadInput) as refusal:
        load_manifests(root)
    return str(refusal.value)


_WEB = """
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 5
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web, tier: front}}
        spec:
          initContainers:
          - {name: once, ports: [{containerPort: 1}]}
          - {name: sidecar, restartPolicy: Always, ports: [{containerPort: 15020}]}
          containers:
          - {name: web, ports: [{containerPort: 8080, name: http}, {containerPort: 53, protocol: UDP}]}
          - {name: other}
    """
_DENY = """
    apiVersion: networking.k8s.io/v1
    kind: NetworkPolicy
    metadata: {name: deny}
    spec:
      podSelector:
        matchLabels:
    """
_POD = "apiVersion: v1\nkind: Pod\nmetadata: {name: one}\n"


def test_yaml_and_json_files_in_folders_are_loaded_and_other_kinds_counted(tmp_path: Path) -> None:
    a_list = {"apiVersion": "v1", "kind": "PodList", "items": [pod("b", "p"), pod("a", "p")]}
    folder(
        tmp_path,
        {
            "z.yml": f"---\n# nothing\n---\n{textwrap.dedent(_WEB)}---\n{textwrap.dedent(_DENY)}...\n",
            "deep/er/list.json": json.dumps(a_list, indent="\t"),
            "service.yaml": "apiVersion: v1\nkind: Service\nmetadata: {name: s}\n",
            "calico.yaml": "apiVersion: projectcalico.org/v3\nkind: NetworkPolicy\nmetadata: {name: c}\nspec: {x: 1}\n",
            "values.yaml": "replicas: 3\n",
            ".github/workflow.yaml": "{{ no yaml }}",
            "notes.txt": "no manifest",
        },
    )
    manifests = load_manifests(tmp_path)
    assert _names(manifests.cluster) == ["a/p", "b/p", "default/web-0", "default/web-1"]
    assert [policy.source for policy in manifests.cluster.policies] == ["z.yml, document 2"]
    assert manifests.cluster.policies[0].policy_types == (Direction.INGRESS,)
    assert dict(manifests.ignored) == {
        "NetworkPolicy (projectcalico.org/v3)": 1,
        "Service": 1,
    }
    assert manifests.notes == (
        "skipped, because they are not Kubernetes objects: documents of values.yaml",
        "not evaluated, although they also control traffic: 1 NetworkPolicy (projectcalico.org/v3)",
        "Deployment default/web: 2 of 5 replicas",
    )


def test_a_helm_chart_is_rendered(tmp_path: Path) -> None:
    chart = {"Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n", "values.yaml": "name: till\n"}
    folder(tmp_path, chart | {"templates/pod.yaml": _POD.replace("one", "{{ .Values.name }} ")})
    assert _names(load_manifests(tmp_path).cluster) == ["default/till"]


def test_several_json_documents_in_one_file_are_loaded(tmp_path: Path) -> None:
    """``kubectl get -o json`` appends them like this."""
    text = "".join(f"{json.dumps(pod('x', name), indent=2)}\n" for name in "ab")
    assert _names(load_manifests(folder(tmp_path, {"a.json": text})).cluster) == ["x/a", "x/b"]


def test_pods_of_a_deployment_have_its_labels_and_ports_and_own_addresses(tmp_path: Path) -> None:
    """Ports of an init container count only if it keeps running as a sidecar."""
    cluster = load_manifests(folder(tmp_path, {"a.yaml": _WEB})).cluster
    ports = (PodPort(8080, Protocol.TCP, "http"), PodPort(53, Protocol.UDP), PodPort(15020))
    labels = {"app": "web", "tier": "front"}
    assert cluster.pods == (
        Pod("web-0", "default", labels, ("10.244.0.2",), ports),
        Pod("web-1", "default", labels, ("10.244.0.3",), ports),
    )


@pytest.mark.parametrize(
    ("kind", "version", "spec", "pods"),
    [
        ("Deployment", "apps/v1", "{selector: {}, template: T}", 1),
        ("Deployment", "apps/v1", "{replicas: 0, selector: {}, template: T}", 0),
        ("Deployment", "apps/v1", "{replicas: 2, selector: {}, template: T}", 2),
        ("StatefulSet", "apps/v1", "{replicas: 9, selector: {}, template: T}", 2),
        ("ReplicaSet", "apps/v1", "{replicas: 1, selector: {}, template: T}", 1),
        ("DaemonSet", "apps/v1", "{selector: {}, template: T}", 1),
        ("Job", "batch/v1", "{parallelism: 4, template: T}", 1),
        ("CronJob", "batch/v1", "{schedule: '* * * * *', jobTemplate: {spec: {template: T}}}", 1),
        ("ReplicationController", "v1", "{replicas: 2, template: T}", 2),
    ],
)
def test_every_kind_of_workload_is_loaded_with_at_most_two_pods(
    kind: str, version: str, spec: str, pods: int, tmp_path: Path
) -> None:
    template = "{metadata: {labels: {app: a}}, spec: {hostNetwork: false, containers: [{ports: [{containerPort: 7}]}]}}"
    text = f"apiVersion: {version}\nkind: {kind}\nmetadata: {{name: w, namespace: shop}}\nspec: {spec}\n"
    cluster = load_manifests(folder(tmp_path, {"a.yaml": text.replace("T}", template + "}")})).cluster
    assert _names(cluster) == [f"shop/w-{number}" for number in range(pods)]
    assert all(pod.labels == {"app": "a"} and pod.ports == (PodPort(7),) for pod in cluster.pods)
    assert all(each.name == "shop" for each in cluster.namespaces)


def test_pods_of_two_workloads_with_the_same_name_get_different_names(tmp_path: Path) -> None:
    text = textwrap.dedent(_WEB)
    both = f"{text}---\n{text.replace('Deployment', 'StatefulSet')}"
    names = _names(load_manifests(folder(tmp_path, {"a.yaml": both})).cluster)
    assert names == ["default/web-0", "default/web-0-statefulset", "default/web-1", "default/web-1-statefulset"]


def test_empty_namespace_and_protocol_of_a_pod_get_their_defaults(tmp_path: Path) -> None:
    text = _WEB.replace("{name: web}", "{name: web, namespace: ''}").replace("protocol: UDP", "protocol: ''")
    first, _ = load_manifests(folder(tmp_path, {"a.yaml": text})).cluster.pods
    assert (first.namespace, first.ports[1]) == ("default", PodPort(53, Protocol.TCP))


def test_every_namespace_has_its_name_label_even_if_not_declared(tmp_path: Path) -> None:
    cluster = loaded(tmp_path, [namespace("a", {"team": "x"}), pod("b", "p"), policy("c", "p")]).cluster
    labels = {each.name: each.labels for each in cluster.namespaces}
    assert labels["a"] == {"team": "x", "kubernetes.io/metadata.name": "a"}
    assert labels["b"] == {"kubernetes.io/metadata.name": "b"}
    assert set(labels) == {"a", "b", "c"}


def test_pods_that_only_policies_mention_are_implied(tmp_path: Path) -> None:
    """One pod for each selector that selects none; policies without any pods also get two pods without labels.

    The most specific selector comes first, because its pod may match other selectors too.
    """
    ops = {"namespaceSelector": {"matchLabels": {"team": "ops"}}, "podSelector": {"matchLabels": {"app": "scrape"}}}
    dns = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "kube-system"}}}
    never = {"podSelector": {"matchLabels": {"a": "b"}, "matchExpressions": [{"key": "a", "operator": "DoesNotExist"}]}}
    one_of = {"podSelector": {"matchExpressions": [{"key": "k", "operator": "In", "values": ["u", "v"]}]}}
    manifests = loaded(
        tmp_path,
        [
            policy(
                "shop", "web", podSelector={"matchLabels": {"app": "web"}}, ingress=[{"from": [ops, never, one_of]}]
            ),
            policy("shop", "all", podSelector={"matchLabels": {"app": "web", "tier": "front"}}),
            policy("shop", "dns", policyTypes=["Egress"], egress=[{"to": [dns, {"ipBlock": {"cidr": "1.0.0.0/8"}}]}]),
        ],
    )
    assert _names(manifests.cluster) == [
        "shop/[no labels]",
        "elsewhere/[no labels]",
        "shop/[app=web,tier=front]",
        "team=ops/[app=scrape]",
        "shop/[k in (u,v)]",
        "kube-system/[no labels]",
    ]
    assert len({pod.addresses for pod in manifests.cluster.pods}) == 6
    assert manifests.cluster.pods[4].labels == {"k": "u"}
    assert manifests.notes[0].startswith(
        "selected by policies, not in these manifests: shop/[no labels], elsewhere/[no"
    )


def test_identical_objects_count_once_and_different_ones_of_one_name_are_refused(tmp_path: Path) -> None:
    text = textwrap.dedent(_DENY)
    assert len(load_manifests(folder(tmp_path, {"a.yaml": text, "b/a.yaml": text})).cluster.policies) == 1
    folder(tmp_path, {"b/a.yaml": text.replace("matchLabels:", "matchLabels: {a: b}")})
    refusal = _refusal(tmp_path)
    assert "b/a.yaml:4:18: NetworkPolicy deny: metadata.name: a second NetworkPolicy default/deny" in refusal
    assert "unlike the first in a.yaml" in refusal
    assert "Try: name a folder" in refusal


def _alias_bomb() -> str:
    lines = ["a0: &a0 [x, x, x, x, x, x, x, x, x, x]"]
    lines += [f"a{n}: &a{n} [{', '.join([f'*a{n - 1}'] * 10)}]" for n in range(1, 9)]
    return "\n".join([*lines, "kind: NetworkPolicy"])


@pytest.mark.parametrize(
    ("name", "content", "expected"),
    [
        ("a.yaml", _alias_bomb().encode(), "more than 100000 values once aliases are expanded"),
        ("a.yaml", b"kind: Pod\nspec: " + b"[" * 200, "nested more than 100 levels deep"),
        ("a.yaml", b"kind: Pod\n\0", "a binary file (a zero byte at offset 10)"),
        ("a.yaml", b"kind: Pod\nname: \xff\n", "a.yaml:2:1: not UTF-8 text, and nothing says"),
        ("a.json", b'{"kind": "NetworkPolicy", }}', "not valid YAML"),
        ("a.yaml", b"{{- if .x }}\nkind: NetworkPolicy\n{{ end }}\n", "a Helm template, which must be rendered first"),
        ("a.yaml", b"kind: Pod\nkind: Pod\n", "kind: duplicate key"),
        ("a.yaml", b"kind: Pod\nspec: !!python/object:os.system {}\n", "tag '!!python/object:os.system'"),
        ("a.yaml", b"kind: Pod\n\x1b[0m", "control character U+001B"),
        ("a.yaml", b"kind: 1\napiVersion: v1\n", "kind: expected text"),
        ("a.yaml", b"kind: Pod\n", "apiVersion: required"),
        ("a.yaml", b"kind: Secret\n", "apiVersion: required"),
        ("a.yaml", b"spec: {}\napiVersion: v1\n", "kind: required"),
        ("a.yaml", b"kind: List\nitems: [{kind: Pod, apiVersion: v1}]", "items[0].metadata.name: required"),
        ("a.yaml", b"- a\n- b\n", "no pods, workloads or NetworkPolicies"),
        ("a.yaml", b"", "no pods, workloads or NetworkPolicies"),
        ("a.txt", b"kind: Pod", "no pods, workloads or NetworkPolicies"),
    ],
)  # fmt: skip
def test_invalid_or_empty_manifests_are_refused_with_the_reason(
    name: str, content: bytes, expected: str, tmp_path: Path
) -> None:
    (tmp_path / name).write_bytes(content)
    assert expected in _refusal(tmp_path)


def test_unreadable_files_without_relevant_objects_are_skipped_and_named(tmp_path: Path) -> None:
    folder(tmp_path, {"a.yaml": _POD, "mkdocs.yml": "a: !!python/name:x.y\n", "t.yaml": "{{ x }}: {{ y }}\n"})
    assert load_manifests(tmp_path).notes == (
        "skipped, because they are not Kubernetes objects: documents of mkdocs.yml, t.yaml",
    )


_UNREADABLE_METADATA = [
    "metadata:\n{{- if .Values.named }}\n  name: a\n{{- end }}\n",
    "metadata:\n{% if named %}\n  name: a\n{% endif %}\n",
    "metadata: [\n",
]


@pytest.mark.parametrize("metadata", _UNREADABLE_METADATA)
def test_unreadable_config_map_is_ignored_with_a_note(metadata: str, tmp_path: Path) -> None:
    """The kind is quoted: a document with a plain kind that decides nothing is not even parsed."""
    folder(tmp_path, {"a.yaml": _POD, "b.yaml": f"apiVersion: v1\nkind: 'ConfigMap'\n{metadata}"})
    assert "not YAML, and ignored: b.yaml" in load_manifests(tmp_path).notes


@pytest.mark.parametrize("metadata", _UNREADABLE_METADATA)
def test_unreadable_policy_is_refused(metadata: str, tmp_path: Path) -> None:
    folder(tmp_path, {"a.yaml": _POD, "b.yaml": f"apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\n{metadata}"})
    assert "b.yaml:" in _refusal(tmp_path)


def test_missing_oversized_irregular_and_too_many_files_are_refused(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert "no such file or folder" in _refusal(tmp_path / "gone")
    (tmp_path / "big.yaml").write_bytes(b"#" * (files.MAX_FILE_BYTES + 1))
    os.mkfifo(tmp_path / "pipe.yaml")
    (tmp_path / "dangling.yaml").symlink_to(tmp_path / "gone")
    refusal = _refusal(tmp_path)
    assert "big.yaml:1:1: larger than 64 MiB" in refusal
    assert "pipe.yaml:1:1: not a regular file" in refusal
    assert "dangling.yaml:1:1: not a regular file" in refusal
    monkeypatch.setattr(files, "MAX_FILES", 2)
    assert "more than 2 manifest files" in _refusal(tmp_path)


def test_single_file_is_loaded_without_its_folder(tmp_path: Path) -> None:
    folder(tmp_path, {"a.yaml": _POD, "b.yaml": "kind: ["})
    assert _names(load_manifests(tmp_path / "a.yaml").cluster) == ["default/one"]


def test_first_hundred_problems_are_listed_and_the_others_counted(tmp_path: Path) -> None:
    (tmp_path / "a.json").write_text(
        json.dumps(
            {"apiVersion": "v1", "kind": "List", "items": [pod("x", f"p{n}", None, {"a": "-"}) for n in range(120)]}
        )
    )
    lines = _refusal(tmp_path).splitlines()
    assert "120 problems" in lines[0]
    assert len(lines) == 102
    assert lines[-1] == "  and 20 not listed"


def test_rendered_policies_are_equal_to_the_planned_ones_after_loading(tmp_path: Path) -> None:
    """``sim render policies`` therefore writes what a stack enforces."""
    document = read_topology_file(None)
    plan = planner(document, StackOptions(None, "development"), documented_images(document.topology))("10.0.0.0/24")
    folder(tmp_path, policy_files(plan.policies))
    read = {each.full_name: replace(each, source="") for each in load_manifests(tmp_path).cluster.policies}
    assert len(read) > 40
    assert read == {each.full_name: replace(each, source="") for each in plan.policies}


def test_implied_pod_with_many_labels_is_named_by_the_most_meaningful_one(tmp_path: Path) -> None:
    """If another pod already has that name, all labels are in the name."""
    many = {"app.kubernetes.io/part-of": "a-rather-large-platform", "app.kubernetes.io/name": "store"}
    selectors = [many, many | {"app.kubernetes.io/part-of": "another"}, {"a-label-that-tells-nobody": "anything"}]
    policies = [policy("x", f"p{n}", podSelector={"matchLabels": each}) for n, each in enumerate(selectors)]
    assert [pod.name for pod in loaded(tmp_path, policies).cluster.pods] == [
        "[no labels]",
        "[no labels]",
        "[name=store,…]",
        "[app.kubernetes.io/name=store,app.kubernetes.io/part-of=another]",
        "[a-label-that-tells-nobody=anything]",
    ]
