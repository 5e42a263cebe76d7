"""sim works with only the engine's socket and its published ports. ``test_tutorial`` runs there, too."""

import json
import textwrap

import pytest

from tests.docker.hosts.laptop import laptop
from tests.docker.shared_cluster import skip_without_cluster

_TEST = """
    import pymysql, pytest, redis, sim

    def test_latency_without_another_pod():
        with sim.platform(["redis"]) as platform, platform.faults.latency("redis", delay_s=0.3):
            with pytest.raises(redis.TimeoutError):
                redis.from_url(platform.redis().url, socket_timeout=0.1).ping()

    @pytest.mark.sim("orders")
    def test_it(sim_service):
        db = sim_service.mysql
        with pymysql.connect(host=db.host, port=db.port, user=db.user, password=db.password) as connection:
            assert connection.cursor().execute("SELECT 1") == 1
"""
_CACHE = """
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: store}
    spec:
      selector: {matchLabels: {app: store}}
      template:
        metadata: {labels: {app: store}}
        spec:
          containers:
            - name: redis
              image: redis:7-alpine
              args: [--appendonly, "yes", --appendfsync, always, --requirepass, fake-Kq7w2Zr9tB]
              ports: [{containerPort: 6379}]
              volumeMounts: [{name: data, mountPath: /data}]
          volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      strategy: {type: Recreate}
    ---
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
    ---
    apiVersion: v1
    kind: Service
    metadata: {name: store}
    spec: {selector: {app: store}, ports: [{port: 6379}]}
"""


@pytest.fixture
def machine():
    skip_without_cluster()
    with laptop() as made:
        yield made


def test_the_doctor_is_content_and_a_test_gets_its_server(machine):
    machine.run("sim doctor --json > doctor.json")
    checks = {check["name"]: check for check in json.loads((machine.home / "doctor.json").read_text())["checks"]}
    assert "in a VM" in checks["place"]["found"]
    assert "GiB free" in checks["disk"]["found"]
    assert (checks["containers"]["level"], "Kubernetes nodes" in checks) == ("ok", False)

    (machine.home / "test_it.py").write_text(textwrap.dedent(_TEST))
    assert "2 passed" in machine.run("pytest test_it.py")


def test_a_cluster_is_drilled_and_measured(machine):
    (machine.home / "store.yaml").write_text(textwrap.dedent(_CACHE))
    machine.run("sim verify store.yaml --drills kill,power-loss --jobs 1")
    lines = (machine.home / "reports/verify/latest/history.jsonl").read_text().splitlines()
    done = {(entry["scenario"], entry["op"]) for entry in map(json.loads, lines) if entry["outcome"] == "OK"}
    assert done >= {("pod killed", "inventory"), ("power lost", "inventory"), ("fast", "rate")}


@pytest.mark.alone
def test_the_main_job_passes(machine):
    machine.run("sim run --essential")
