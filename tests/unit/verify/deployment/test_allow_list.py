"""``--deploy`` applies only the fields, labels and annotations of its allow-list, and lists the others."""

from __future__ import annotations

import json
import random
from collections.abc import Iterator
from pathlib import Path

import pytest

from sim.cli.documented_manifests import kustomize_files
from sim.cluster.ephemeral import egress
from sim.cluster.operators.rabbitmq_objects import rabbitmq_objects
from sim.manifests.discover.inventory import discover
from sim.manifests.read.paths import read_paths
from sim.servers.rabbitmq.cluster_operator import LEGACY_PROBE
from sim.verify.deployment.allow_list import KINDS
from sim.verify.deployment.confinement import namespaces_for, with_applied_labels
from sim.verify.scratch import read_rendered
from tests.unit.samples.confined import RUN, applied, confined, confined_inventory, rabbitmq_cluster
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, inventory_of, known, made

_MULTUS = "k8s.v1.cni.cncf.io/networks"
_HOST_NAME = {"external-dns.alpha.kubernetes.io/hostname": "mq.example.org"}
_RBAC = "rbac.authorization.k8s.io/v1"
_SHOP = Path(__file__).parents[4] / "docs/examples/shop"
_REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
_PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"


def _pod_of(workload: Object) -> Object:
    return workload["spec"]["template"]["spec"]


def _override(template: Object, **stateful_set: object) -> Object:
    return {"statefulSet": {"spec": {"template": template, **stateful_set}}}


def _with_pod_metadata(kind: str, metadata: Object) -> Object:
    template = {"metadata": metadata, "spec": {"containers": [{"name": "main", "image": "shop/app:1"}]}}
    if kind == "Pod":
        pod = made("Pod", "web", spec=template["spec"])
        pod["metadata"] |= metadata
        return pod
    if kind == "RabbitmqCluster":
        return rabbitmq_cluster(override=_override({"metadata": metadata}))
    return made(kind, "web", "batch/v1" if kind == "Job" else "apps/v1", spec={"template": template})


@pytest.mark.parametrize("kind", ["Pod", "Job", "Deployment", "StatefulSet", "DaemonSet", "RabbitmqCluster"])
def test_no_pod_asks_for_a_second_network(kind: str) -> None:
    workload = _with_pod_metadata(kind, {"annotations": {_MULTUS: "default/db-vlan", "checksum/config": "c0ffee"}})

    adapted = confined(workload)

    text = json.dumps(adapted.objects[known(workload)])
    assert ("db-vlan" in text, "c0ffee" in text, egress.CHECK in text) == (False, True, True)
    (note,) = adapted.notes()
    assert note.startswith(f"annotation {_MULTUS} in ")


def test_a_rabbitmq_cluster_takes_nothing_outside_through_its_overrides() -> None:
    exposed = {"metadata": {"annotations": _HOST_NAME}, "spec": {"type": "LoadBalancer", "externalIPs": ["192.0.2.1"]}}
    pod = {
        "priorityClassName": "critical",
        "containers": [{"name": "rabbitmq", "securityContext": {"privileged": True}}],
        "volumes": [{"name": "definitions", "nfs": {"server": "files"}}],
    }
    claim = {"metadata": {"name": "persistence", "namespace": "production"}, "spec": {"volumeName": "of-production"}}
    broker = rabbitmq_cluster(
        service={"type": "NodePort", "annotations": _HOST_NAME},
        secretBackend={"vault": {"role": "production"}},
        tolerations=[{"operator": "Exists"}],
        override={"service": exposed, **_override({"spec": pod}, volumeClaimTemplates=[claim])},
    )

    adapted = confined(broker)

    spec = adapted.objects[known(broker)]["spec"]
    assert (spec["service"], spec["secretBackend"], spec["tolerations"]) == ({"annotations": {}}, {}, [])
    assert spec["override"]["service"] == {"metadata": {"annotations": {}}, "spec": {}}
    stateful_set = spec["override"]["statefulSet"]
    assert stateful_set["spec"]["volumeClaimTemplates"] == [{"metadata": {"name": "persistence"}, "spec": {}}]
    assert _pod_of(stateful_set).keys() == {"containers", "volumes", "initContainers"}
    assert _pod_of(stateful_set)["containers"] == [{"name": "rabbitmq", "securityContext": {}}]
    assert _pod_of(stateful_set)["volumes"] == [{"name": "definitions", "emptyDir": {}}]
    for path in ("spec.override.service.spec.type=LoadBalancer", "template.spec.priorityClassName", "Backend.vault"):
        assert f"{path} dropped" in " ".join(adapted.notes())


def test_an_ordinary_rabbitmq_cluster_only_gains_the_check() -> None:
    broker = rabbitmq_cluster(
        replicas=1,
        persistence={"storage": "1Gi", "storageClassName": "fast"},
        rabbitmq={"additionalConfig": "log.console.level = debug"},
        secretBackend={"externalSecret": {"name": "login"}},
    )
    broker["metadata"]["annotations"] = {LEGACY_PROBE: "true"}

    adapted = confined(broker)

    body = adapted.objects[known(broker)]
    pod = _pod_of(rabbitmq_objects(body, "cookie", ("user", "password"))[-1])
    assert [container["name"] for container in pod["initContainers"] + pod["containers"]] == [egress.CHECK, "rabbitmq"]
    assert _pod_of(body["spec"].pop("override")["statefulSet"])["containers"] == [], "the operator requires the field"
    assert (body, adapted.notes()) == (broker, [])


def test_a_kind_of_the_same_name_in_another_group_is_not_applied() -> None:
    assert confined(rabbitmq_cluster() | {"apiVersion": "cloud.example.org/v1"}).objects == {}


@pytest.mark.parametrize(
    ("field", "reaching", "harmless"),
    [
        ("schedulerName", "volcano", "default-scheduler"),
        ("dnsPolicy", "None", "ClusterFirst"),
        ("hostNetwork", True, False),
        ("dnsConfig", {"nameservers": ["192.0.2.53"]}, {"options": [{"name": "ndots", "value": "2"}]}),
        ("tolerations", [{"operator": "Exists"}], [{"key": "node.kubernetes.io/unreachable", "tolerationSeconds": 5}]),
        (
            "securityContext",
            {"sysctls": [{"name": "kernel.sem", "value": "1"}], "seccompProfile": {"type": "Unconfined"}},
            {"sysctls": [{"name": "net.ipv4.tcp_syncookies", "value": "1"}], "fsGroup": 1},
        ),
        ("resourceClaims", [{"name": "nic", "resourceClaimTemplateName": "vlan"}], None),
        ("ephemeralContainers", [{"name": "debug"}], None),
    ],
)
def test_pod_field_that_reaches_outside_is_dropped(field: str, reaching: object, harmless: object) -> None:
    greedy, modest = deployment("web", pod={field: reaching}), deployment("web", pod={field: harmless})

    assert _pod_of(applied(greedy)).get(field) in (None, [], {}, {"sysctls": []})
    assert f"spec.template.spec.{field}" in confined(greedy).notes()[0]
    assert (_pod_of(applied(modest)).get(field), confined(modest).notes()) == (harmless, [])


def test_a_container_gets_no_network_device_and_the_kubelet_calls_no_other_host() -> None:
    call = {"port": 80, "path": "/drain"}
    web = deployment(
        "web",
        resources={"limits": {"memory": "1Gi", "intel.com/sriov_netdevice": 1}, "claims": [{"name": "nic"}]},
        lifecycle={"preStop": {"httpGet": call | {"host": "192.0.2.1"}}},
        readinessProbe={"tcpSocket": {"port": 80, "host": "192.0.2.1"}},
    )

    pod = _pod_of(applied(web))

    (container,) = pod["containers"]
    assert container["resources"] == pod["initContainers"][0]["resources"] == {"limits": {"memory": "1Gi"}}
    assert container["lifecycle"] == {"preStop": {"httpGet": call}}
    assert container["readinessProbe"] == {"tcpSocket": {"port": 80}}


def test_a_volume_template_or_projection_asks_for_nothing_that_exists_outside() -> None:
    request = {"resources": {"requests": {"storage": "1Gi"}}}
    claim = {"metadata": {"annotations": {"nfs.io/storage-path": "orders"}}, "spec": request | {"dataSource": {"a": 1}}}
    sources = [{"podCertificate": {"signerName": "example.org/mesh"}}, {"secret": {"name": "login"}}]
    volumes = [
        {"name": "scratch", "ephemeral": {"volumeClaimTemplate": claim}},
        {"name": "identity", "projected": {"sources": sources}},
    ]

    scratch, identity = _pod_of(applied(deployment("web", pod={"volumes": volumes})))["volumes"]

    assert scratch["ephemeral"]["volumeClaimTemplate"] == {"metadata": {"annotations": {}}, "spec": request}
    assert identity["projected"]["sources"] == [{}, sources[1]]


def test_pod_affinity_is_only_about_the_runs_namespaces() -> None:
    term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "db"}}}
    required = [term, term | {"namespaces": ["production"]}, term | {"namespaces": ["production", "shop"]}]
    preferred = [{"weight": 1, "podAffinityTerm": term | {"namespaceSelector": {}}}]
    web = deployment("web", pod={"affinity": {"podAntiAffinity": {_REQUIRED: required, _PREFERRED: preferred}}})
    local = deployment("web", pod={"affinity": {"podAntiAffinity": {_REQUIRED: [term | {"namespaces": ["shop"]}]}}})

    rules = _pod_of(applied(web))["affinity"]["podAntiAffinity"]

    assert rules[_REQUIRED] == [term, term | {"namespaces": ["shop"]}]
    assert rules[_PREFERRED][0]["podAffinityTerm"]["namespaceSelector"] == egress.within_run({}, RUN)
    assert confined(web).notes() == ["pod affinity narrowed to sim's namespaces (web)"]
    assert confined(local).notes() == []


@pytest.mark.parametrize(
    ("kind", "label"),
    [
        ("Secret", "argocd.argoproj.io/secret-type"),
        ("ConfigMap", "grafana_dashboard"),
        ("Service", "service.kubernetes.io/service-proxy-name"),
        ("PersistentVolumeClaim", "recurring-job-group.longhorn.io/backup"),
    ],
)
def test_label_that_a_controller_acts_on_is_dropped_even_if_pods_are_selected_by_it(kind: str, label: str) -> None:
    labelled = made(kind, "settings")
    labelled["metadata"]["labels"] = {label: "", "app.kubernetes.io/name": "shop"}
    selecting = made("Service", "web", spec={"selector": {label: ""}})

    adapted = confined(labelled, selecting)

    assert adapted.objects[known(labelled)]["metadata"]["labels"] == {"app.kubernetes.io/name": "shop"}
    assert adapted.notes() == [f"label {label} in metadata.labels dropped: not on the allow-list (settings)"]


def test_a_pod_and_its_canary_keep_the_labels_that_selectors_need() -> None:
    web = deployment("web")
    web["spec"]["template"]["metadata"]["labels"] |= {"track": "a", "db-client": "yes", "inject-network": "yes"}
    selector = {"matchExpressions": [{"key": "db-client", "operator": "Exists"}]}
    policy = made(
        "NetworkPolicy", "db", "networking.k8s.io/v1", spec={"ingress": [{"from": [{"podSelector": selector}]}]}
    )
    inventory = inventory_of(web, policy, made("Service", "web", spec={"selector": {"track": "a"}}))

    objects = confined_inventory(inventory).objects

    labels = objects[known(web)]["spec"]["template"]["metadata"]["labels"]
    assert {"app", "track", "db-client"} <= labels.keys()
    assert "inject-network" not in labels
    assert with_applied_labels(inventory.workloads[0], objects).labels == labels


def test_a_namespace_keeps_the_labels_that_policies_select_unless_they_join_a_mesh() -> None:
    selected = {"team": "a", "istio-injection": "enabled"}
    kept = {"team": "a", "pod-security.kubernetes.io/enforce": "restricted"}
    namespace = made("Namespace", "shop", namespace="")
    namespace["metadata"]["labels"] = selected | kept | {"replicate-secrets": "true"}
    rule = {"from": [{"namespaceSelector": {"matchLabels": selected}}]}
    inventory = inventory_of(namespace, made("NetworkPolicy", "in", "networking.k8s.io/v1", spec={"ingress": [rule]}))

    assert namespaces_for(inventory, ()) == {"shop": kept}
    assert [note.split()[1] for note in confined_inventory(inventory).notes()] == [
        "istio-injection",
        "replicate-secrets",
    ]


@pytest.mark.parametrize("source", ["labels", "annotations"])
def test_a_pod_still_reads_a_dropped_value_through_the_downward_api(source: str) -> None:
    def reading(path: str) -> Object:
        return {"name": "VALUE", "valueFrom": {"fieldRef": {"fieldPath": path}}}

    of_kept_label = reading("metadata.labels['app']")
    web = deployment("web", env=[reading(f"metadata.{source}['example.org/region']"), of_kept_label])
    web["spec"]["template"]["metadata"].setdefault(source, {})["example.org/region"] = "north"

    template = applied(web)["spec"]["template"]

    (key,) = (key for key, value in template["metadata"]["annotations"].items() if value == "north")
    assert "example.org/region" not in json.dumps(template)
    assert template["spec"]["containers"][0]["env"] == [reading(f"metadata.annotations['{key}']"), of_kept_label]


def test_an_external_name_stays_since_it_opens_no_connection() -> None:
    alias = made("Service", "db", spec={"type": "ExternalName", "externalName": "db.example.org"})
    assert applied(alias) == alias


@pytest.mark.parametrize(
    ("written", "kept"), [("helm.sh/release.v1", None), ("kubernetes.io/tls", "kubernetes.io/tls")]
)
def test_a_secret_has_only_a_type_of_kubernetes(written: str, kept: str | None) -> None:
    assert applied(made("Secret", "release", type=written)).get("type") == kept


@pytest.mark.parametrize(
    ("kind", "name", "is_applied"),
    [("ClusterRole", "admin", False), ("ClusterRole", "view", True), ("Role", "a", True)],
)
def test_a_role_binding_grants_only_known_permissions(kind: str, name: str, is_applied: bool) -> None:
    adapted = confined(made("RoleBinding", "web", _RBAC, roleRef={"kind": kind, "name": name}))
    assert (bool(adapted.objects), bool(adapted.notes())) == (is_applied, not is_applied)


def test_a_role_binding_has_only_the_runs_service_accounts() -> None:
    inside = [{"kind": "ServiceAccount", "name": "web"}, {"kind": "ServiceAccount", "name": "api", "namespace": "shop"}]
    outside = [{"kind": "ServiceAccount", "name": "ci", "namespace": "tools"}, {"kind": "Group", "name": "everyone"}]
    binding = made("RoleBinding", "web", _RBAC, roleRef={"kind": "Role", "name": "web"}, subjects=inside + outside)
    assert applied(binding)["subjects"] == inside
    assert len(confined(binding).notes()) == len(outside)


def test_a_role_lets_no_pod_create_what_sim_does_not_apply() -> None:
    harmless = [{"resources": ["leases"], "verbs": ["create", "get"]}, {"resources": ["pods"], "verbs": ["list"]}]
    writing = [{"resources": ["*"], "verbs": ["*"]}, {"resources": ["networkpolicies"], "verbs": ["delete"]}]
    role = made("Role", "web", _RBAC, rules=harmless + writing)
    assert applied(role)["rules"] == [*harmless, {"resources": ["*"], "verbs": ["get", "list", "watch"]}]
    assert len(confined(role).notes()) == len(writing)


def test_a_value_of_the_wrong_type_is_left_for_the_api_server_to_reject() -> None:
    (container,) = _pod_of(applied(deployment("web", env={"MODE": "test"}, ports="80")))["containers"]
    assert (container["env"], container["ports"]) == ({}, "80")


def test_no_note_quotes_a_dropped_annotation_or_field() -> None:
    secret = made("Secret", "login", stringdata={"password": "hunter2"})
    secret["metadata"]["annotations"] = {"kubectl.kubernetes.io/last-applied-configuration": "hunter2"}
    notes = confined(secret).notes()
    assert len(notes) == 2
    assert "hunter2" not in str(notes)


@pytest.fixture(scope="module")
def rendered() -> list[Object]:
    return [dict(body) for body in read_rendered(kustomize_files(None)[0], "k8s/overlays/production").objects.values()]


def _inventory(objects: list[Object]):
    return inventory_of(*({**body, "metadata": {"namespace": "", **body["metadata"]}} for body in objects))


def _dropped(notes: list[str]) -> set[str]:
    return {note.partition(" dropped")[0] for note in notes if " dropped" in note}


@pytest.mark.parametrize("overlay", ["faulty", "corrected"])
def test_the_example_shop_loses_nothing(overlay: str) -> None:
    inventory = discover(read_paths([_SHOP / "overlays" / overlay]).objects)
    adapted = confined_inventory(inventory)
    assert _dropped(adapted.notes()) == set()
    left_out = {object_id.kind for object_id in inventory.objects.keys() - adapted.objects.keys()}
    assert left_out == {"Namespace", "SecretStore", "Ingress"}


def test_the_rendered_overlay_loses_nothing_that_it_needs(rendered: list[Object]) -> None:
    inventory = _inventory(rendered)

    adapted = confined_inventory(inventory)

    dropped_fields = {what for what in _dropped(adapted.notes()) if " in metadata." not in what}
    assert dropped_fields == {"spec.template.spec.tolerations[]"}, "those of the node exporter"
    for selecting in inventory.services:
        selector = adapted.objects.get(selecting.id, {}).get("spec", {}).get("selector", {})
        for workload in selecting.workloads:
            assert selector.items() <= with_applied_labels(workload, adapted.objects).labels.items()


_FREE_FORM = {"data", "stringData", "binaryData", "matchLabels", "selector", "nodeSelector", "hard"}
_DROPPED_AS_A_WHOLE = {"hostPath", "tolerations"}


def _places(value: object, field: str = "") -> Iterator[Object]:
    """Every mapping in the value, except those whose keys are data, or are not listed one by one."""
    if isinstance(value, list):
        for entry in value:
            yield from _places(entry, field)
    elif isinstance(value, dict):
        if field not in _FREE_FORM | _DROPPED_AS_A_WHOLE:
            yield value
        for key, nested in value.items():
            yield from _places(nested, key)


def _kinds_that_are_not_rendered() -> list[Object]:
    claim = {"metadata": {"name": "data"}, "spec": {"resources": {"requests": {"storage": "1Gi"}}}}
    volumes = [
        {"name": "scratch", "ephemeral": {"volumeClaimTemplate": claim}},
        {"name": "identity", "projected": {"sources": [{"serviceAccountToken": {"path": "token"}}]}},
    ]
    template = deployment("db", pod={"volumes": volumes})["spec"]["template"]
    override = _override(template, volumeClaimTemplates=[claim]) | {"service": {"metadata": {}, "spec": {}}}
    return [
        made("Pod", "db", spec=template["spec"]),
        made("StatefulSet", "db", "apps/v1", spec={"template": template, "volumeClaimTemplates": [claim]}),
        made("Secret", "db", stringData={"password": "a"}),
        made("Role", "db", _RBAC, rules=[{"resources": ["pods"], "verbs": ["get"]}]),
        made("RoleBinding", "db", _RBAC, roleRef={"kind": "Role"}, subjects=[{"kind": "ServiceAccount"}]),
        rabbitmq_cluster(override=override, service={}, persistence={}, secretBackend={"externalSecret": {}}),
    ]


def _plant_unknown_keys(objects: list[Object], chance: random.Random) -> list[str]:
    """Adds fields, labels and annotations at random places, and returns their keys."""
    planted = []
    for place in list(_places(objects)):
        if chance.random() < 0.5:
            key = f"future{len(planted)}x"
            place[key] = chance.choice([True, False, "on", {"name": "a"}, [{"name": "a"}]])
            planted.append(key)
        if "metadata" in place:
            planted.append(f"example.org/future{len(planted)}x")
            place["metadata"].setdefault(chance.choice(["labels", "annotations"]), {})[planted[-1]] = "on"
    return planted


@pytest.mark.parametrize("seed", range(20))
def test_nothing_unknown_survives_at_any_depth(rendered: list[Object], seed: int) -> None:
    chance = random.Random(seed)  # noqa: S311
    kinds = {kind for _, kind in KINDS} & {body["kind"] for body in rendered} - {"RoleBinding"}
    samples = [chance.choice([body for body in rendered if body["kind"] == kind]) for kind in sorted(kinds)]
    objects = json.loads(json.dumps(samples + _kinds_that_are_not_rendered()))
    planted = _plant_unknown_keys(objects, chance)

    adapted = confined_inventory(_inventory(objects))

    assert len(adapted.objects) == len(objects)
    assert "future" not in json.dumps(list(adapted.objects.values()))
    notes = " ".join(adapted.notes())
    assert [key for key in planted if key not in notes] == []
