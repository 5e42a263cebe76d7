"""``sim diff``: how a change of manifests affects objects, connections, permissions and disruption budgets."""

from __future__ import annotations

import json
import random
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

from sim.cli.diff import diff
from sim.errors import BadInput
from sim.manifests.diff.changes import ManifestChanges, compare_sets
from sim.manifests.diff.fields import changed_fields
from sim.manifests.diff.text import changes_text
from sim.manifests.read.paths import read_paths

_RBAC = "rbac.authorization.k8s.io"


def _deployment(name: str = "web", *, replicas: int = 2, **container: object) -> dict:
    labels = {"app": name}
    containers = [{"name": "main", "image": "web:1", "ports": [{"containerPort": 80}], **container}]
    template = {"metadata": {"labels": labels}, "spec": {"containers": containers}}
    spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
    return _object("apps/v1", "Deployment", name, spec=spec)


def _object(version: str, kind: str, name: str, **rest: object) -> dict:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": "shop"}, **rest}


def _policy(name: str, **spec: object) -> dict:
    return _object("networking.k8s.io/v1", "NetworkPolicy", name, spec=spec)


def _compare(tmp_path: Path, old: list[dict], new: list[dict]) -> ManifestChanges:
    for name, objects in (("old", old), ("new", new)):
        (tmp_path / f"{name}.yaml").write_text(yaml.safe_dump_all(objects))
    return compare_sets(read_paths([tmp_path / "old.yaml"]), read_paths([tmp_path / "new.yaml"]))


def _fields(old: dict, new: dict) -> list[tuple]:
    return [(change.path, change.old, change.new) for change in changed_fields(old, new)]


def test_equal_manifests_have_no_changes(tmp_path: Path) -> None:
    changes = _compare(
        tmp_path, [_deployment(), _policy("deny", podSelector={})], [_deployment(), _policy("deny", podSelector={})]
    )
    assert changes.objects == changes.connections.opened == changes.connections.closed == ()
    assert changes.unchanged == 2


def test_objects_are_reported_as_removed_added_or_changed(tmp_path: Path) -> None:
    changes = _compare(
        tmp_path, [_deployment("web"), _deployment("gone")], [_deployment("web", image="web:2"), _deployment("more")]
    )
    reported = [
        (str(change.old), str(change.new), [field.path for field in change.fields]) for change in changes.objects
    ]
    assert reported == [
        ("Deployment shop/gone", "None", []),
        ("None", "Deployment shop/more", []),
        ("Deployment shop/web", "Deployment shop/web", ["spec.template.spec.containers[main].image"]),
    ]


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (
            {"resources": {"limits": {"cpu": "1000m", "memory": "1Gi"}}},
            {"resources": {"limits": {"cpu": 1, "memory": "1024Mi"}}},
        ),
        ({"status": {"replicas": 1}}, {}),
        ({"metadata": {"uid": "a", "generation": 3}}, {"metadata": {}}),
        ({"spec": None}, {}),
        (
            {"ports": [{"name": "a", "port": 1}, {"name": "b", "port": 2}]},
            {"ports": [{"port": 1, "name": "a"}, {"name": "b", "port": 2}]},
        ),
    ],
)
def test_values_that_kubernetes_treats_as_equal_are_no_change(old: dict, new: dict) -> None:
    assert _fields(old, new) == _fields(new, old) == []


def test_list_entries_are_matched_by_name_or_else_in_order() -> None:
    old = {"env": [{"name": "A", "value": "1"}, {"name": "B", "value": "2"}], "args": ["--a", "--b", "--c"]}
    new = {"env": [{"name": "B", "value": "2"}, {"name": "A", "value": "3"}], "args": ["--a", "--c", "--d"]}
    assert _fields(old, new) == [
        ("env[A].value", "1", "3"),
        ("env (order)", "A, B", "B, A"),
        ("args[1]", "--b", None),
        ("args[2]", None, "--d"),
    ]


def test_values_of_different_types_are_a_change() -> None:
    assert _fields({"value": "1"}, {"value": 1}) == [("value", "1", 1)]
    assert _fields({"value": 1}, {"value": True}) == [("value", 1, True)]


def test_secret_values_are_never_printed(tmp_path: Path) -> None:
    old, new = (
        [_deployment(), _object("v1", "Secret", "s", stringData={"password": value})] for value in ("one", "two")
    )
    changes = _compare(tmp_path, old, new)
    assert [field.path for field in changes.objects[0].fields] == ["stringData.password"]
    assert not {"one", "two"} & set(changes_text(changes).split())


def test_config_map_with_a_new_hash_in_its_name_is_one_changed_object(tmp_path: Path) -> None:
    """Kustomize appends the hash, which changes with the content."""
    old, new = (
        [_deployment(), _object("v1", "ConfigMap", f"settings-{suffix}", data={"a": value})]
        for suffix, value in (("7h2k9d4c2m", "1"), ("b8d9f5t6g7", "2"))
    )
    (change,) = _compare(tmp_path, old, new).objects
    assert (change.old.name, change.new.name) == ("settings-7h2k9d4c2m", "settings-b8d9f5t6g7")
    assert {field.path for field in change.fields} == {"metadata.name", "data.a"}


def test_new_network_policy_closes_the_connections_that_it_does_not_allow(tmp_path: Path) -> None:
    pods = [_deployment("web"), _deployment("db")]
    rule = {"from": [{"podSelector": {"matchLabels": {"app": "web"}}}], "ports": [{"port": 80}]}
    only_web = _policy("db", podSelector={"matchLabels": {"app": "db"}}, ingress=[rule])
    connections = _compare(tmp_path, pods, [*pods, only_web]).connections
    closed = {(each.source, each.port) for each in connections.closed if each.destination == "shop/db"}
    assert connections.opened == ()
    assert ("shop/web", "other TCP ports") in closed
    assert ("shop/web", "TCP 80") not in closed
    assert ("shop/db", "TCP 80") in closed  # from its other replica
    reverse = _compare(tmp_path, [*pods, only_web], pods).connections
    assert (reverse.opened, reverse.closed) == (connections.closed, ())


def test_more_replicas_change_no_connections(tmp_path: Path) -> None:
    connections = _compare(tmp_path, [_deployment(replicas=1)], [_deployment(replicas=5)]).connections
    assert connections.opened == connections.closed == ()


def _role(name: str, *rules: dict, kind: str = "Role") -> dict:
    return _object(f"{_RBAC}/v1", kind, name, rules=list(rules))


def _binding(role: str, kind: str = "Role") -> dict:
    reference = {"apiGroup": _RBAC, "kind": kind, "name": role}
    subjects = [{"kind": "ServiceAccount", "name": "web"}]
    return _object(f"{_RBAC}/v1", "RoleBinding", "web", roleRef=reference, subjects=subjects)


def test_permissions_are_compared_by_what_they_allow_not_by_their_wording(tmp_path: Path) -> None:
    """The former wildcard included the verbs that are now listed."""
    pods = {"apiGroups": [""], "resources": ["pods"], "verbs": ["get", "list"]}
    all_verbs = {**pods, "verbs": ["*"]}
    secrets = {"apiGroups": [""], "resources": ["secrets"], "verbs": ["get"]}
    before = [_deployment(), _role("r", all_verbs), _binding("r")]
    changes = _compare(tmp_path, before, [_deployment(), _role("r", pods, secrets), _binding("r")])
    assert [(grant.subject, grant.verb, grant.resource) for grant in changes.granted] == [
        ("ServiceAccount shop/web", "get", "secrets")
    ]
    assert [(grant.verb, grant.resource) for grant in changes.revoked] == [("*", "pods")]
    unbound = _compare(tmp_path, [_deployment()], [_deployment(), _role("r", secrets)])
    assert unbound.granted == ()
    elsewhere = _compare(tmp_path, [_deployment()], [_deployment(), _binding("view", "ClusterRole")])
    assert "in shop: ClusterRole view" in changes_text(elsewhere)


def test_narrower_permission_grants_nothing_new(tmp_path: Path) -> None:
    """For one object instead of all, and one URL instead of a pattern. A wildcard for resources includes no URLs."""
    secrets = {"apiGroups": [""], "resources": ["secrets"], "verbs": ["get"]}
    urls = {"nonResourceURLs": ["/metrics/*"], "verbs": ["get"]}
    one = {**secrets, "resourceNames": ["web"]}, {**urls, "nonResourceURLs": ["/metrics/pods"]}
    before = [_deployment(), _role("r", secrets, urls), _binding("r")]
    changes = _compare(tmp_path, before, [_deployment(), _role("r", *one), _binding("r")])
    assert changes.granted == ()
    assert {(grant.resource, grant.name) for grant in changes.revoked} == {("secrets", "*"), ("/metrics/*", "*")}
    everything = _role("r", {"apiGroups": ["*"], "resources": ["*"], "verbs": ["*"]})
    (granted,) = _compare(
        tmp_path, [_deployment(), everything, _binding("r")], [_deployment(), _role("r", urls), _binding("r")]
    ).granted
    assert granted.resource == "/metrics/*"


def test_config_map_with_a_new_word_in_its_name_is_another_object(tmp_path: Path) -> None:
    """The word has the length of a kustomize hash."""
    old, new = ([_deployment(), _object("v1", "ConfigMap", f"web-{word}")] for word in ("production", "monitoring"))
    assert {(change.old is None, change.new is None) for change in _compare(tmp_path, old, new).objects} == {
        (True, False),
        (False, True),
    }


def test_disruption_budget_without_a_selector_protects_no_pods(tmp_path: Path) -> None:
    added = _object("policy/v1", "PodDisruptionBudget", "web", spec={"minAvailable": 1})
    (change,) = _compare(tmp_path, [_deployment()], [_deployment(), added]).budgets
    assert (change.new.pods, change.new.evictable) == (0, 0)


@pytest.mark.parametrize(
    ("budget", "replicas", "evictable"),
    [
        ({"minAvailable": 1}, 2, 1),
        ({"minAvailable": 2}, 2, 0),
        ({"minAvailable": "50%"}, 3, 1),
        ({"maxUnavailable": "50%"}, 3, 2),
        ({"maxUnavailable": 0}, 3, 0),
    ],
)
def test_disruption_budget_that_blocks_every_node_drain_is_reported(
    tmp_path: Path, budget: dict, replicas: int, evictable: int
) -> None:
    selector = {"matchLabels": {"app": "web"}}
    added = _object("policy/v1", "PodDisruptionBudget", "web", spec={**budget, "selector": selector})
    changes = _compare(tmp_path, [_deployment(replicas=replicas)], [_deployment(replicas=replicas), added])
    (change,) = changes.budgets
    assert (change.old, change.new.pods, change.new.evictable) == (None, replicas, evictable)
    assert ("a drain of their nodes" in changes_text(changes)) is (evictable == 0)


def test_evictable_pods_are_counted_from_the_autoscalers_minimum(tmp_path: Path) -> None:
    budget = {"minAvailable": 2, "selector": {"matchLabels": {"app": "web"}}}
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}

    def objects(fewest: int) -> list[dict]:
        scaler = _object(
            "autoscaling/v2", "HorizontalPodAutoscaler", "web", spec={"minReplicas": fewest, "scaleTargetRef": target}
        )
        return [_deployment(replicas=1), _object("policy/v1", "PodDisruptionBudget", "web", spec=budget), scaler]

    (change,) = _compare(tmp_path, objects(3), objects(2)).budgets
    assert (change.old.evictable, change.new.evictable) == (1, 0)


@pytest.mark.parametrize("seed", range(20))
def test_comparison_in_reverse_reports_the_opposite_changes(tmp_path: Path, seed: int) -> None:
    rng = random.Random(seed)  # noqa: S311 - a test, not a secret

    def objects() -> list[dict]:
        names = rng.sample(["a", "b", "c", "d"], 3)
        pods = [_deployment(name, replicas=rng.randint(1, 3), image=f"i:{rng.randint(1, 2)}") for name in names]
        selected, peer = rng.choice(names), {"podSelector": {"matchLabels": {"app": rng.choice(names)}}}
        return [*pods, _policy("p", podSelector={"matchLabels": {"app": selected}}, ingress=[{"from": [peer]}])]

    old, new = objects(), objects()
    forward, reverse = _compare(tmp_path, old, new), _compare(tmp_path, new, old)
    assert (forward.connections.opened, forward.connections.closed) == (
        reverse.connections.closed,
        reverse.connections.opened,
    )
    assert {(change.old, change.new) for change in forward.objects} == {(c.new, c.old) for c in reverse.objects}
    assert not _compare(tmp_path, old, old).objects


def test_two_different_objects_with_the_same_name_are_refused(tmp_path: Path) -> None:
    maps = [_object("v1", "ConfigMap", "a", data={"k": value}) for value in ("1", "2")]
    with pytest.raises(BadInput, match=r"new.yaml:\d+:\d+: .*a second ConfigMap shop/a"):
        _compare(tmp_path, [_deployment()], [_deployment(), *maps])


def test_diff_exits_1_for_changes_only_with_the_exit_code_option(tmp_path: Path) -> None:
    _compare(tmp_path, [_deployment()], [_deployment(image="web:2")])
    old, new = str(tmp_path / "old.yaml"), str(tmp_path / "new.yaml")
    run = CliRunner()
    assert run.invoke(diff, ["--no-server", old, new], standalone_mode=False).return_value == 0
    assert run.invoke(diff, ["--no-server", old, new, "--exit-code"], standalone_mode=False).return_value == 1
    assert run.invoke(diff, ["--no-server", old, old, "--exit-code"], standalone_mode=False).return_value == 0
    document = json.loads(run.invoke(diff, ["--no-server", old, new, "--json"]).output)
    assert document["objects"][0]["fields"][0]["new"] == "web:2"
    missing = run.invoke(diff, ["--no-server", old, str(tmp_path / "none")], standalone_mode=False)
    assert isinstance(missing.exception, BadInput)
