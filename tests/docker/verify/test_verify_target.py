"""``sim verify`` with a target, on the real scheduler, controllers and API server."""

from __future__ import annotations

import json
from collections.abc import Iterable
from pathlib import Path

import pytest

from tests.docker.shared_cluster import skip_without_nodes
from tests.docker.verify.verify_target_helpers import Results, having, sim, verified
from tests.unit.samples.targets import Object, hpa, node, pvc, resource, running, workload, write_project

_ZONE = "topology.kubernetes.io/zone"
_THREE_NODES = [node(name, "4", f"zone-{name}") for name in "abc"]
_POOL = '[[target.pools]]\ncount = 2\ncpu = 2\nmemory = "8Gi"\nzones = ["a", "b"]\n'


@pytest.fixture(autouse=True)
def _engine() -> None:
    skip_without_nodes()


def placed(folder: Path, manifests: Iterable[Object], target: Iterable[Object] = (), settings: str = "") -> Results:
    write_project(folder, manifests, target, settings)
    return verified(folder)


def test_replaced_pods_count_once_and_every_question_passes(tmp_path: Path) -> None:
    """Counted twice, the pods would request 14.4 of 12 CPUs."""
    kinds = {"web": "Deployment", "db": "StatefulSet"}
    old = [each for name, kind in kinds.items() for each in running(workload(f"shop/{name}", 3, "1", kind), "abc")]
    old += running(workload("shop/agent", cpu="400m", kind="DaemonSet", host_port=9100), "abc")
    new = [workload(f"shop/{name}", 3, "800m", kind) for name, kind in kinds.items()]
    new += [workload("shop/agent", cpu="300m", kind="DaemonSet", host_port=9100), hpa("shop/web", 3, 6)]
    results = placed(tmp_path, [*new, workload("shop/migrate", kind="Job")], [*_THREE_NODES, *old])
    assert having("PASS", results) == results.keys()
    assert len(results) == 12  # one for each rule of the target
    page = (tmp_path / "reports/verify/latest/index.html").read_text()
    assert page.count('class="pod own"><title>Deployment shop/web<') == 2 * 3
    assert "The target target.json was saved" in page


@pytest.mark.gate
def test_a_full_cluster_has_no_room_for_a_rollout_a_peak_or_a_loss(tmp_path: Path) -> None:
    others = running(workload("other/batch", 3, "2"), "abc")
    web = workload("shop/web", 3, "1500m")
    results = placed(tmp_path, [web, hpa("shop/web", 3, 5)], [*_THREE_NODES, *others, *running(web, "abc")])
    rules = ("rollout-stalls", "hpa-maximum", "node-loss", "zone-loss")
    assert having("FAIL", results) == {(rule, "web") for rule in rules}
    assert "2 of 5 pods cannot be scheduled" in results["hpa-maximum", "web"]["message"]
    assert results["zone-loss", "web"]["numbers"] == {"missing_pods": 1, "wanted_pods": 3}


def test_what_cannot_start_says_why(tmp_path: Path) -> None:
    quota = resource("ResourceQuota", "small/cpu", spec={"hard": {"requests.cpu": "1"}})
    limits = resource("LimitRange", "strict/most", spec={"limits": [{"type": "Container", "min": {"cpu": "500m"}}]})
    proxy = running(workload("edge/proxy", kind="DaemonSet", host_port=80), "abc")
    target = [*_THREE_NODES, quota, limits, *proxy, *running(workload("small/old", cpu="700m"), "a")]
    manifests = [
        workload("shop/large", cpu="5"),
        workload("shop/port", host_port=80),
        workload("shop/nightly", cpu="6", kind="Job"),
        workload("small/counted", 2, "200m", "StatefulSet"),
        workload("strict/tiny"),
        workload("shop/elsewhere", schedulerName="volcano"),
    ]
    results = placed(tmp_path, manifests, target)
    words = {"large": "Insufficient cpu", "port": "free ports", "nightly": "Insufficient cpu"}
    words |= {"counted": "1 of 2 pods cannot be created: exceeded quota", "tiny": "minimum cpu"}
    assert having("FAIL", results) == {("no-room", name) for name in words}
    for name, said in words.items():
        assert said in results["no-room", name]["message"]
    assert results["no-room", "port"]["evidence"] == ["hostPort 80 is also used by DaemonSet edge/proxy"]
    assert {("no-room", "elsewhere"), ("rollout-stalls", ""), ("zone-loss", "")} <= having("UNKNOWN", results)


def test_rejected_updates_do_not_quote_the_target(tmp_path: Path) -> None:
    """The API server's message about a Job has its whole template."""
    web, job, same = workload("shop/web"), workload("shop/job", kind="Job"), workload("shop/same", kind="Job")
    ports = {"type": "NodePort", "ports": [{"port": 80, "nodePort": 30080}]}
    old = [*running(web, "a"), *running(job, ""), *running(same, ""), pvc("shop/data", storageClassName="slow")]
    web["spec"]["selector"]["matchLabels"]["tier"] = web["spec"]["template"]["metadata"]["labels"]["tier"] = "front"
    job["spec"]["template"]["spec"]["containers"][0]["image"] = "app:2"
    new = [web, job, same, pvc("shop/data", storageClassName="fast"), resource("Service", "shop/port", spec=ports)]
    results = placed(tmp_path, new, [*_THREE_NODES, *old, resource("Service", "other/port", spec=ports)])
    assert having("FAIL", results) == {("rejects", name) for name in ("web", "job", "data", "port")}
    assert results["rejects", "web"]["message"] == "spec.selector: Invalid value: field is immutable"


def test_preemption_and_a_volume_in_one_zone(tmp_path: Path) -> None:
    in_zone = {"nodeSelectorTerms": [{"matchExpressions": [{"key": _ZONE, "operator": "In", "values": ["zone-a"]}]}]}
    volume = resource("PersistentVolume", "disk", spec={"nodeAffinity": {"required": in_zone}})
    mounts = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    database = workload("shop/db", cpu="2", kind="StatefulSet", volumes=mounts, priorityClassName="high")
    queue = workload("shop/queue", 2, kind="StatefulSet")
    queue["spec"]["volumeClaimTemplates"] = [{"metadata": {"name": "data"}, "spec": pvc("data")["spec"]}]
    target = [*_THREE_NODES, volume, pvc("shop/data", volumeName="disk"), resource("PriorityClass", "high", value=9)]
    mounts = [{"name": "files", "persistentVolumeClaim": {"claimName": "files"}}]
    files = [workload("shop/files", volumes=mounts), pvc("shop/files", volumeName="not-in-the-file")]
    results = placed(tmp_path, [database, queue, *files], [*target, *running(workload("other/batch", cpu="3"), "a")])
    assert having("FAIL", results) - {("node-loss", "db")} == {("preemption", "batch"), ("zone-loss", "db")}
    assert "without zone zone-a" in results["zone-loss", "db"]["message"]


def test_a_node_autoscaler_adds_nodes_up_to_its_maximum(tmp_path: Path) -> None:
    """Beside the DaemonSet's pod, a node has room for one of the others."""
    manifests = [workload("shop/web", 3, "1"), workload("shop/agent", kind="DaemonSet"), hpa("shop/web", 3, 9)]
    results = placed(tmp_path, manifests, settings=f"{_POOL}max = 7\n")
    added = {rule: results[rule, ""]["numbers"]["added_nodes"] for rule in ("no-room", "rollout-stalls", "zone-loss")}
    assert added == {"no-room": 1, "rollout-stalls": 2, "zone-loss": 3}
    assert having("FAIL", results) == {("hpa-maximum", "web")}
    assert ("replicas-lowered", "") in having("UNKNOWN", results)


def test_deployments_that_name_one_target_are_placed_together(tmp_path: Path) -> None:
    entries = '[deployments.live]\npaths = ["app.yaml"]\n[deployments.next]\npaths = ["next.json"]\n'
    (tmp_path / "next.json").write_text(json.dumps(workload("next/proxy", kind="DaemonSet", host_port=80)))
    manifests = [workload("live/proxy", kind="DaemonSet", host_port=80)]
    write_project(tmp_path, manifests, _THREE_NODES, f'target = "target.json"\n{entries}')
    assert having("FAIL", verified(tmp_path, "live")) == {("no-room", "proxy")}
    write_project(tmp_path, manifests, _THREE_NODES, f'target = "target.json"\n{entries}target = "other.json"\n')
    assert not having("FAIL", verified(tmp_path, "live"))


def test_against_an_old_side_only_the_new_shortfall_is_worse(tmp_path: Path) -> None:
    (tmp_path / "old.json").write_text(json.dumps(workload("shop/web", 2, "3")))
    write_project(tmp_path, [workload("shop/web", 4, "3")], _THREE_NODES)
    report = sim(tmp_path, "verify", "app.yaml", "--only", "1", "--no-topology", "--against", "old.json")
    assert [each["rule"] for each in report["against"]["worse"]] == ["target-no-room"]
