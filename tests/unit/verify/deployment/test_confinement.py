"""What ``--deploy`` applies to a cluster of the user's."""

from __future__ import annotations

import base64
import json

import pytest

from sim.cluster.drilled import STAND_IN
from sim.cluster.ephemeral import egress
from sim.errors import RigError
from sim.verify.checks.doubts.on_foreign_nodes import doubt_about_api_server
from sim.verify.cluster.deployed import _may_be_the_cluster
from sim.verify.cluster.not_ready import UNSCHEDULABLE, NotReadyCause
from sim.verify.deployment.adaptations import Supply, adapt
from sim.verify.deployment.confinement import Confinement, confine, namespaces_for, use_loaded_images
from sim.verify.deployment.egress_block import require_admission
from sim.verify.drills.exemptions import reason_to_skip
from sim.verify.drills.faults import delete, hang, kill
from sim.verify.drills.survey import Survey
from tests.unit.samples.confined import confined
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, known, made, service

WEB = deployment("web")


def test_only_what_stays_in_its_namespace_is_applied():
    beyond = [
        made("Ingress", "a", "networking.k8s.io/v1"),
        made("Endpoints", "b"),
        made("Service", "c", "serving.knative.dev/v1"),
        made("CiliumNetworkPolicy", "d", "cilium.io/v2"),
        made("ClusterRole", "e", "rbac.authorization.k8s.io/v1", ""),
        made("ConfigMap", "f", namespace="kube-system"),
        made("CronJob", "g", "batch/v1"),
    ]
    adapted = confined(WEB, service("web", 80), *beyond)
    assert set(adapted.objects) == {known(WEB), known(service("web", 80))}
    assert sum("not applied" in each for each in adapted.notes()) == len(beyond)


def test_a_pod_gets_nothing_of_its_node_and_waits_for_the_fence_first():
    greedy = deployment("web", securityContext={"privileged": True, "capabilities": {"add": ["NET_ADMIN", "CHOWN"]}})
    pod = greedy["spec"]["template"]["spec"]
    pod |= {"hostNetwork": True, "priorityClassName": "system-node-critical", "initContainers": [{"name": "migrate"}]}
    pod["volumes"] = [{"name": "a", "nfs": {"server": "files"}}, {"name": "b", "configMap": {"name": "b"}}]

    applied = confined(greedy).objects[known(greedy)]["spec"]["template"]["spec"]

    assert not {"hostNetwork", "priorityClassName"} & applied.keys()
    assert applied["volumes"] == [{"name": "a", "emptyDir": {}}, pod["volumes"][1]]
    assert applied["containers"][0]["securityContext"] == {"capabilities": {"add": ["CHOWN"]}}
    assert [each["name"] for each in applied["initContainers"]] == [egress.CHECK, "migrate"]
    assert confined(WEB).notes() == []


@pytest.mark.parametrize(("source", "is_spared"), [({"nfs": {"server": "a"}}, True), ({"emptyDir": {}}, False)])
def test_a_server_is_not_blamed_for_the_emptydir_that_sim_gave_it(source, is_spared):
    mounts = [{"name": "data", "mountPath": "/var/lib/mysql"}]
    db = deployment("db", "mysql:8.0", pod={"volumes": [{"name": "data", **source}]}, volumeMounts=mounts)
    inventory = inventory_of(db)
    survey = Survey(None, inventory, inventory.servers, (), None, own_nodes=False)
    assert bool(reason_to_skip(delete.DRILL, survey, inventory.workloads[0])) == is_spared


def test_a_service_takes_no_address_or_name_outside():
    public = service("web", 80)
    public["metadata"]["annotations"] = {"external-dns.alpha.kubernetes.io/hostname": "shop.example.org"}
    public["spec"] |= {"type": "LoadBalancer", "externalIPs": ["192.0.2.1"], "clusterIP": "10.0.0.9"}
    public["spec"]["ports"][0]["nodePort"] = 30080
    applied = confined(public).objects[known(public)]
    assert applied["spec"] == service("web", 80)["spec"]
    assert not applied["metadata"]["annotations"]


def test_external_secrets_get_generated_values_that_agree():
    def external(name, key):
        data = [{"secretKey": "password", "remoteRef": {"key": key}}]
        return made("ExternalSecret", name, "external-secrets.io/v1", spec={"data": data})

    applied = confined(external("a", "db"), external("b", "db"), external("c", "cache")).objects.values()
    a, b, c = (base64.b64decode(each["data"]["password"]) for each in applied)
    assert {(each["kind"], each["metadata"]["namespace"]) for each in applied} == {("Secret", "shop")}
    assert a == b != c


def test_an_existing_namespace_is_wanted_only_for_its_workloads():
    inventory = inventory_of(WEB, made("ConfigMap", "boards", namespace="monitoring"))
    assert list(namespaces_for(inventory, ())) == ["monitoring", "shop"]
    assert list(namespaces_for(inventory, {"monitoring", "shop"})) == ["shop"]


@pytest.mark.parametrize(
    ("refusal", "is_the_clusters"),
    [
        ("pods is forbidden: exceeded quota: of-the-team, requested: cpu=1", True),
        ("pods is forbidden: exceeded quota: ours, requested: cpu=1", False),
        ('admission webhook "validate.kyverno.svc" denied the request', True),
        ('violates PodSecurity "baseline:latest": procMount', True),
        ('serviceaccount "web" not found', False),
    ],
)
def test_only_the_clusters_own_rules_end_the_run(refusal, is_the_clusters):
    try:
        require_admission(inventory_of(WEB, made("ResourceQuota", "ours")), known(WEB), refusal)
    except RigError as error:
        assert (is_the_clusters, error.evidence) == (True, refusal)  # noqa: PT017
    else:
        assert not is_the_clusters


@pytest.mark.parametrize(("tolerations", "is_doubted"), [([{"key": "dedicated"}], True), ([], False)])
def test_a_taint_is_not_the_fault_of_a_pod_that_lost_its_tolerations(tolerations, is_doubted):
    (workload,) = inventory_of(deployment("web", pod={"tolerations": tolerations})).workloads
    cause = NotReadyCause(UNSCHEDULABLE, "0/3 nodes are available: 3 node(s) had untolerated taint(s)")
    assert bool(_may_be_the_cluster(workload, cause)) is is_doubted


def test_a_pod_gets_no_port_of_its_node():
    exposed = deployment("web", ports=[{"containerPort": 80, "hostPort": 80}])
    (container,) = confined(exposed).objects[known(exposed)]["spec"]["template"]["spec"]["containers"]
    assert container["ports"] == [{"containerPort": 80}]


def test_a_headless_service_stays_headless():
    headless = service("db", 3306)
    headless["spec"]["clusterIP"] = "None"
    assert confined(headless).objects[known(headless)]["spec"]["clusterIP"] == "None"


@pytest.mark.parametrize(("direction", "is_narrowed"), [("Egress", True), ("Ingress", False)])
def test_a_policy_that_allows_all_egress_is_narrowed_to_the_run(direction, is_narrowed):
    spec = {"podSelector": {}, "policyTypes": [direction], direction.lower(): [{}]}
    policy = made("NetworkPolicy", "all", "networking.k8s.io/v1", spec=spec)
    adapted = confined(policy)
    assert ({} not in adapted.objects[known(policy)]["spec"][direction.lower()]) is is_narrowed
    assert any("egress narrowed" in note for note in adapted.notes()) is is_narrowed


def test_an_external_secret_that_sim_cannot_generate_is_not_left_to_the_operator():
    malformed = made("ExternalSecret", "db", "external-secrets.io/v1", spec={"data": [{"secretKey": "password"}]})
    adapted = confined(malformed)
    assert adapted.objects == {}
    assert any("sim cannot generate its Secret" in note for note in adapted.notes())


def test_a_stand_in_runs_nothing_of_the_users_and_listens_on_the_probed_ports():
    web = deployment(
        "web",
        STAND_IN,
        pod={"securityContext": {"runAsNonRoot": True}},
        args=["migrate", "--force"],
        lifecycle={"preStop": {"exec": {"command": ["deregister"]}}},
        ports=[{"containerPort": 80}],
        readinessProbe={"httpGet": {"host": "192.0.2.1", "port": 8081}},
        livenessProbe={"exec": {"command": ["check"]}},
    )
    inventory = inventory_of(web)
    adapted = adapt(inventory, Supply({STAND_IN: None}, storage_class=""))
    confine(adapted, inventory, Confinement("sim-deploy-000000", {"shop": {"name": egress.CHECK}}, "python"))
    (container,) = adapted.objects[known(web)]["spec"]["template"]["spec"]["containers"]
    assert (container["image"], container["command"][-2:]) == ("python", ["80", "8081"])
    assert container["readinessProbe"] == {"tcpSocket": {"port": 8081}}
    assert not {"args", "lifecycle", "livenessProbe"} & container.keys()
    assert container["securityContext"]["runAsUser"] > 0


@pytest.mark.parametrize(
    ("drill", "pod", "own_nodes", "why"),
    [
        (hang.DRILL, {}, False, "needs sim's own nodes"),
        (hang.DRILL, {}, True, ""),
        (kill.DRILL, {"hostPID": True}, True, "shares its processes"),
        (kill.DRILL, {}, True, ""),
    ],
)
def test_a_drill_that_would_reach_beyond_its_container_spares_the_workload(drill, pod, own_nodes, why):
    inventory = inventory_of(deployment("db", "mysql:8.0", pod=pod))
    survey = Survey(None, inventory, inventory.servers, (), None, own_nodes=own_nodes)
    reason = reason_to_skip(drill, survey, inventory.workloads[0])
    assert why in reason.why if why else reason is None


@pytest.mark.parametrize(("context", "policy"), [("kind-sim", "IfNotPresent"), ("staging", "Always")])
def test_only_a_local_cluster_runs_a_loaded_image_in_place_of_pulling(context, policy):
    web = deployment("web", imagePullPolicy="Always")
    adapted = confined(web)
    use_loaded_images(adapted, inventory_of(web), context)
    assert adapted.objects[known(web)]["spec"]["template"]["spec"]["containers"][0]["imagePullPolicy"] == policy


def test_a_generated_pull_secret_is_json():
    template = {"type": "kubernetes.io/dockerconfigjson", "data": {".dockerconfigjson": "{{ .login }}"}}
    spec = {"target": {"template": template}, "data": [{"secretKey": "login", "remoteRef": {"key": "registry"}}]}
    external = made("ExternalSecret", "pull", "external-secrets.io/v1", spec=spec)
    data = confined(WEB, external).objects[known(external)]["data"]
    assert json.loads(base64.b64decode(data[".dockerconfigjson"])) == {"auths": {}}


@pytest.mark.parametrize(
    ("account", "reason", "is_doubted"),
    [("web", "CrashLoopBackOff", True), ("other", "CrashLoopBackOff", False), ("web", "FailedMount", False)],
)
def test_a_pod_with_a_role_may_only_miss_the_api_server(account, reason, is_doubted):
    binding = made("RoleBinding", "web", "rbac.authorization.k8s.io/v1")
    binding["subjects"] = [{"kind": "ServiceAccount", "name": account}]
    inventory = inventory_of(deployment("web", pod={"serviceAccountName": "web"}), binding)
    assert bool(doubt_about_api_server(inventory, inventory.workloads[0], reason)) is is_doubted
