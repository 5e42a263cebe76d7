"""``--deploy`` on a cluster that sim knows only by a kubeconfig, with the ClusterRole that it prints."""

from __future__ import annotations

import json
import os
import signal
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest
import yaml

from sim.clock import SystemClock
from sim.cluster.ephemeral.egress import CHECK, RUN
from sim.cluster.nodes.containers import Nodes
from sim.cluster.resources import CLAIMS, DEPLOYMENTS, NAMESPACES, PODS, VOLUMES, name_of, uid_of
from sim.cluster.running import RunningCluster
from sim.engine.connection import connect
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S
from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM
from tests.docker.programs.client_manifests import LIVE, PAUSE, READY, REDIS, Object, job, redis, web, write_manifests
from tests.docker.programs.journey_manifests import journey_in, shop_with_worker
from tests.docker.verify.verify_running_servers_helpers import hidden_server
from tests.recordings.kept_runs import keep_run

_LISTEN = """
import socket
server = socket.create_server(("", 3306))
while True:
    print("called by", server.accept()[0].recv(100).decode(), flush=True)
"""
_CALL = """
import socket, sys
try:
    socket.create_connection(("db.production.svc.cluster.local", 3306), 3).sendall(sys.argv[1].encode())
except OSError as error:
    print(error)
"""
_PRODUCTION = f"""---
{{apiVersion: v1, kind: Namespace, metadata: {{name: production}}}}
---
{{apiVersion: v1, kind: ServiceAccount, metadata: {{name: deployer, namespace: production}}}}
---
apiVersion: v1
kind: Service
metadata: {{name: db, namespace: production}}
spec: {{selector: {{app: db}}, ports: [{{port: 3306}}]}}
---
apiVersion: v1
kind: Pod
metadata: {{name: db, namespace: production, labels: {{app: db}}}}
spec:
  serviceAccountName: deployer
  terminationGracePeriodSeconds: 1
  containers: [{{name: db, image: "python:3.13-slim", command: [python3, -c, {json.dumps(_LISTEN)}]}}]
"""
_BEYOND_ITS_NAMESPACE = """
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: shop}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: migrations-go-anywhere}
spec: {podSelector: {matchLabels: {app: allowed}}, policyTypes: [Egress], egress: [{}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop}
spec: {defaultBackend: {service: {name: healthy, port: {number: 8080}}}}
"""
_NOT_ENFORCED = """
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicy
metadata: {name: not-enforced}
spec:
  matchConstraints:
    resourceRules:
      - {apiGroups: [networking.k8s.io], apiVersions: [v1], operations: [CREATE], resources: [networkpolicies]}
  reinvocationPolicy: Never
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: "[JSONPatch{op: 'add', path: '/spec/podSelector/matchLabels', value: {'of': 'nobody'}}]"
---
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicyBinding
metadata: {name: not-enforced}
spec: {policyName: not-enforced}
"""
_SHARED_DIRECTORY = """
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: shared}
provisioner: nfs.csi.k8s.io
parameters: {subDir: "${pvc.metadata.namespace}/${pvc.metadata.name}"}
"""
_EXPOSED_BROKER = """
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata: {name: broker}
spec:
  image: rabbitmq:3.13-management
  terminationGracePeriodSeconds: 1
  persistence: {storage: 1Gi, storageClassName: gp3}
  override:
    service: {spec: {type: LoadBalancer, externalIPs: [192.0.2.1]}}
    statefulSet: {spec: {template: {metadata: {annotations: {k8s.v1.cni.cncf.io/networks: default/db-vlan}}}}}
"""
_PORT_MAP = "/usr/lib/cni/portmap"
_ADD_AN_INTERFACE = """#!/bin/sh
case "$CNI_COMMAND $CNI_ARGS" in
  ADD*K8S_POD_NAME=PREFIX*) nsenter --net="$CNI_NETNS" ip link add net1 type veth peer name net2 ;;
esac
exec "$0.real"
"""
_CHANGING_ANYWAY = ("events", "leases", "nodes", "componentstatuses", "pods.metrics")


@dataclass
class _Theirs:
    running: RunningCluster
    folder: Path

    def kubectl(self, *arguments: str, stdin: str = "") -> str:
        done = self.running.kubectl(*arguments, stdin=stdin)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def objects(self) -> set[tuple[str, ...]]:
        served = self.kubectl("api-resources", "--verbs=list", "-o", "name").split()
        kinds = ",".join(each for each in served if not each.startswith(_CHANGING_ANYWAY))
        found = [
            (each["kind"], each["metadata"])
            for each in json.loads(self.kubectl("get", "-A", kinds, "-o", "json"))["items"]
        ]
        nodes = json.loads(self.kubectl("get", "nodes", "-o", "json"))["items"]
        kept = {(kind, own["name"], own.get("uid", ""), str(own.get("generation"))) for kind, own in found}
        return kept | {("Node", name_of(each), json.dumps(each["spec"])) for each in nodes}

    def start(self, objects: list[Object], *options: str, more: str = "") -> subprocess.Popen[str]:
        """Without an engine, as on a Mac."""
        manifests = write_manifests(self.folder, objects)
        manifests.write_text(manifests.read_text().replace("namespace: default", "namespace: shop") + f"---\n{more}")
        hidden = {"DOCKER_HOST": "unix:///no-engine.sock", "XDG_STATE_HOME": str(self.folder / "state")}
        environment = os.environ | hidden | {"KUBECONFIG": str(self.folder / "kubeconfig")}
        command = [*SIM, "verify", manifests.name, "--no-topology", "-n", "shop", "--context", "theirs", "--deploy"]
        return subprocess.Popen(
            [*command, *options],
            cwd=self.folder,
            env=environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def verify(self, objects: list[Object], *options: str, more: str = "") -> tuple[int, str]:
        with self.start(objects, *options, more=more) as process:
            said = process.communicate()[0]
        return process.returncode, " ".join(said.split())

    def callers(self) -> list[str]:
        return self.kubectl("-n", "production", "logs", "db").replace("called by ", "").split()

    def wait(self, condition: Callable[[], object]) -> None:
        assert poll(condition, SystemClock(), deadline_s=5 * DEADLINE_S, poll_s=0.1)

    def wait_until_deployed(self, process: subprocess.Popen[str]) -> None:
        self.wait(lambda: process.poll() is not None or self.running.api.get(PODS, "shop", "cache-0"))
        assert process.returncode is None, process.communicate()[0]

    def has_settled(self) -> bool:
        """Whether the namespaces that earlier tests have deleted are gone, with their volumes."""
        api = self.running.api
        is_terminating = any(each["status"]["phase"] == "Terminating" for each in api.items(NAMESPACES))
        claims = {uid_of(claim) for claim in api.items(CLAIMS)}
        return not is_terminating and all(each["spec"]["claimRef"]["uid"] in claims for each in api.items(VOLUMES))

    def sims_namespaces(self) -> list[str]:
        return list(map(name_of, self.running.api.items(NAMESPACES, labelSelector="sim.local/role")))

    @contextmanager
    def having(self, manifests: str) -> Iterator[None]:
        self.kubectl("apply", "-f", "-", stdin=manifests)
        try:
            yield
        finally:
            self.kubectl("delete", "-f", "-", stdin=manifests)

    @contextmanager
    def adding_an_interface(self, pod_prefix: str) -> Iterator[None]:
        """The nodes' network plugin gives the pods with such a name another interface, as Multus would."""
        install = f'mv {_PORT_MAP} {_PORT_MAP}.real && printf %s "$0" > {_PORT_MAP} && chmod 755 {_PORT_MAP}'
        self._run_on_nodes("sh", "-c", install, _ADD_AN_INTERFACE.replace("PREFIX", pod_prefix))
        try:
            yield
        finally:
            self._run_on_nodes("mv", f"{_PORT_MAP}.real", _PORT_MAP)

    def _run_on_nodes(self, *command: str) -> None:
        nodes = Nodes(connect(), self.running.cluster)
        for node in self.running.cluster.nodes:
            assert nodes.run(node, *command) == (0, "")


@pytest.fixture
def theirs(shared_cluster: RunningCluster, tmp_path: Path) -> Iterator[_Theirs]:
    """After each test it has the objects that it had before, and nobody of sim's has called its database."""
    made = _Theirs(shared_cluster, tmp_path)
    if shared_cluster.api.get(PODS, "production", "db") is None:
        made.kubectl("apply", "-f", "-", stdin=_PRODUCTION)
        made.kubectl("apply", "-f", "-", stdin=made.start([], "--print-role").communicate()[0])
        account = "--serviceaccount=production:deployer"
        made.kubectl("create", "clusterrolebinding", "sim-deploy", "--clusterrole=sim-deploy", account)
        made.kubectl("-n", "production", "wait", "--for=condition=Ready", "--timeout=3m", "pod/db")
        call = ("-n", "production", "exec", "db", "--", "python3", "-c", _CALL, "its-own")
        made.wait(lambda: made.callers() or made.kubectl(*call) is None)
    config = yaml.safe_load(shared_cluster.cluster.kubeconfig.read_text())
    token = made.kubectl("-n", "production", "create", "token", "deployer", "--duration=3h").strip()
    config["users"] = [{"name": "deployer", "user": {"token": token}}]
    config["contexts"] = [{"name": "theirs", "context": {"cluster": config["clusters"][0]["name"], "user": "deployer"}}]
    (tmp_path / "kubeconfig").write_text(yaml.safe_dump(config | {"current-context": ""}))
    made.wait(made.has_settled)
    before = made.objects()
    yield made
    assert made.objects() == before
    assert set(made.callers()) == {"its-own"}


def _migration(name: str, **pod: object) -> Object:
    found = job(name, "")
    found["spec"]["template"]["metadata"] = {"labels": {"app": name}}
    found["spec"]["template"]["spec"] |= pod
    found["spec"]["template"]["spec"]["containers"][0] |= {"command": ["python3", "-c", _CALL, name], "env": []}
    return found


@pytest.mark.gate
@pytest.mark.recorded
@pytest.mark.alone  # it judges a latency, and without an engine sim cannot see that another test takes the cores
def test_it_finds_outages_and_its_jobs_never_reach_production(theirs: _Theirs) -> None:
    private = web("private", "", READY)
    private[0]["spec"]["template"]["spec"]["containers"][0]["image"] = "example.invalid/private:1"
    private[1]["spec"]["type"] = "LoadBalancer"
    objects = [
        *redis(),
        *web("probing", "deep-liveness", READY | LIVE, uses=REDIS),
        *web("healthy", "", READY | LIVE | PAUSE, 2, uses=REDIS),
        *private,
        *(_migration("plain"), _migration("allowed")),
        _migration("on-the-node", hostNetwork=True, dnsPolicy="ClusterFirstWithHostNet"),
    ]
    options = ("--drills", "drain,outage,hang", "--image", "private=sim/stand-in", "--url", "http://healthy:8080/")

    code, said = theirs.verify(objects, *options, more=_BEYOND_ITS_NAMESPACE)

    assert code == 1, said
    keep_run("deploy", theirs.folder / "reports/verify/latest")
    report = json.loads((theirs.folder / "reports/verify/latest/verify.json").read_text())
    found = {(each["rule"], each["subject"].rpartition("/")[2], each["status"]): each for each in report["results"]}
    errors = {key[:2] for key, each in found.items() if key[2] == "FAIL" and each["severity"] != "warning"}
    assert errors == {("liveness-cascades", "probing")}
    assert ("liveness-cascades", "healthy", "PASS") in found
    assert {("does-not-start", name, "PASS") for name in ("plain", "allowed", "on-the-node")} <= found.keys()
    assert not [each for each in report["results"] if each["status"] == "UNKNOWN" and not each["beyond_fidelity"]]
    assert "(hang), because that needs sim's own nodes" in found["survives-left-out", "cache", "UNKNOWN"]["message"]
    assert any("from 3 pods" in str(each) for each in report["results"] if each["step"] == "fast")
    for note in ("ClusterRole not applied", "Ingress not applied", "egress narrowed", "hostNetwork dropped"):
        assert note in said
    assert_judged_alike(theirs.folder / "reports/verify/latest", 1, "def wait_for_redis")


def test_a_journey_runs_in_the_namespaces_that_it_has_created(theirs: _Theirs, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("SIM_PROJECT", raising=False)
    (theirs.folder / "sim.toml").write_text("\n".join(journey_in(name, reads=False) for name in ("early", "healthy")))
    objects = [*shop_with_worker("early", "takes-jobs-early"), *shop_with_worker("healthy", "")]

    code, said = theirs.verify(objects, "--only", "3,5", "--drills", "kill,delete")

    assert code == 1, said
    results = json.loads((theirs.folder / "reports/verify/latest/verify.json").read_text())["results"]
    of_journeys = {(each["rule"], each["subject"], each["status"]) for each in results if "journey" in each["rule"]}
    assert {each for each in of_journeys if each[2] != "PASS"} == {
        ("journey-loses-writes", "Deployment early/worker", "FAIL"),
        ("journey-not-tested", "Deployment healthy/worker", "UNKNOWN"),  # a kill from its pod may come between jobs
    }
    assert ("journey-loses-writes", "Deployment healthy/worker", "PASS") in of_journeys


def test_what_the_cluster_lacks_or_has_already_is_refused_before_anything_is_created(theirs: _Theirs) -> None:
    taken, elsewhere = web("web", "", READY), redis()
    taken[0]["metadata"]["namespace"] = "production"
    elsewhere[0]["spec"]["volumeClaimTemplates"][0]["spec"]["storageClassName"] = "gp3"

    code, said = theirs.verify(taken)
    assert (code, "The namespace production exists" in said) == (2, True), said
    code, said = theirs.verify(elsewhere)
    assert (code, "no StorageClass gp3" in said) == (2, True), said
    usable = said.rpartition("--storage-class ")[2]
    code, said = theirs.verify(elsewhere, "--storage-class", usable, "--dry-run")
    assert (code, "Applies StatefulSet shop/cache" in said) == (0, True), said
    with theirs.having(_SHARED_DIRECTORY):
        code, said = theirs.verify(elsewhere, "--storage-class", "shared")
    assert (code, "existing data, by its parameter subDir" in said) == (2, True), said


@pytest.mark.parametrize("pod_prefix", ["sim-egress-canary", "plain"])
def test_no_container_starts_in_a_pod_with_a_second_interface(theirs: _Theirs, pod_prefix: str) -> None:
    with theirs.adding_an_interface(pod_prefix):
        code, said = theirs.verify([_migration("plain")], "--only", "3")

    assert (code, f"gave the pod shop/{pod_prefix}" in said, "net1" in said) == (3, True, True), said


def test_an_operators_pod_runs_the_check_and_its_overrides_reach_nothing_outside(theirs: _Theirs) -> None:
    api = theirs.running.api
    with theirs.start([], "--only", "3", "--storage-class", "standard", more=_EXPOSED_BROKER) as process:
        theirs.wait(lambda: api.get(PODS, "shop", "broker-server-0") or process.poll() is not None)
        pod = api.get(PODS, "shop", "broker-server-0")
        resource = theirs.running.kubectl("-n", "shop", "get", "rabbitmqcluster", "broker", "-o", "json").stdout
        said = " ".join(process.communicate()[0].split())

    assert process.returncode == 0, said
    assert [container["name"] for container in pod["spec"]["initContainers"]] == [CHECK]
    assert "db-vlan" not in json.dumps(pod)
    spec = json.loads(resource)["spec"]
    assert (spec["override"]["service"], spec["persistence"]["storageClassName"]) == ({"spec": {}}, "standard")


def test_a_shell_in_its_container_shows_a_server_that_the_manifests_hide(theirs: _Theirs) -> None:
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "accounts"}}
    options = ("--only", "3,5", "--drills", "delete", "--image", "shop/keys=redis:7")

    code, said = theirs.verify([secret, *hidden_server("sessions")], *options)

    assert code == 0, said
    assert "1 of 1 stateful server was drilled" in said


def test_no_workload_starts_where_policies_have_no_effect(theirs: _Theirs) -> None:
    with theirs.having(_NOT_ENFORCED):
        code, said = theirs.verify([_migration("plain")], "--only", "3")

    assert (code, "connected to a port that no policy allows" in said) == (3, True), said


def test_a_quota_of_the_cluster_is_not_the_fault_of_the_manifests(theirs: _Theirs) -> None:
    with theirs.start(web("web", "", READY), "--only", "3") as process:
        theirs.wait(lambda: theirs.running.api.items(NAMESPACES, labelSelector=RUN))
        theirs.kubectl("-n", "shop", "create", "quota", "of-the-team", "--hard=count/deployments.apps=0")
        said = " ".join(process.communicate()[0].split())

    assert (process.returncode, "quota: of-the-team" in said) == (3, True), said


def test_ctrl_c_removes_what_was_deployed(theirs: _Theirs) -> None:
    with theirs.start(redis(), "--only", "3,5") as process:
        theirs.wait_until_deployed(process)
        process.send_signal(signal.SIGINT)
        said = process.communicate()[0]

    assert (process.returncode, theirs.sims_namespaces()) == (130, []), said


@pytest.mark.parametrize("by", ["the guard", "the next run"])
def test_what_a_killed_run_has_deployed_is_removed(theirs: _Theirs, by: str) -> None:
    objects = [*redis(), _migration("plain")]
    with theirs.start(objects, "--only", "3,5") as process:
        theirs.wait_until_deployed(process)
        (home,) = set(theirs.sims_namespaces()) - {"shop"}
        if by == "the next run":
            theirs.running.api.delete(DEPLOYMENTS, home, "sim-guard")
        process.kill()

    if by == "the next run":
        code, said = theirs.verify([_migration("plain")], "--only", "3")
        assert (code, f"the dead run {home}" in said) == (0, True), said
    theirs.wait(lambda: not theirs.sims_namespaces() and "shop/" not in theirs.kubectl("get", "persistentvolumes"))
