"""A cluster that release 0.2.0 has kept, whose nodes were stand-ins, gets real ones and keeps all that it had."""

from __future__ import annotations

import os
import secrets
import subprocess
import sys
from pathlib import Path

import pytest

from tests.docker.kept import SIM, removed_afterwards
from tests.docker.shared_cluster import skip_without_cluster

_RELEASE = "261b5646"
_ROOT = Path(__file__).parents[3]
_TIMEOUT_S = 900
_MANIFESTS = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: keeper}
spec:
  selector: {matchLabels: {app: keeper}}
  template:
    metadata: {labels: {app: keeper}}
    spec:
      containers:
        - name: main
          image: sim/pause
          volumeMounts: [{name: data, mountPath: /data}, {name: scratch, mountPath: /scratch}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}, {name: scratch, emptyDir: {}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: web, image: sim/stand-in, command: [no-such-program], ports: [{containerPort: 80}]}]
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
"""


def test_a_kept_cluster_of_the_last_release_gets_real_nodes_and_keeps_its_data(tmp_path: Path) -> None:
    skip_without_cluster()
    archived = subprocess.run(["git", "-C", _ROOT, "archive", _RELEASE], capture_output=True, check=False)
    if archived.returncode:
        pytest.skip(f"this checkout does not have the commit {_RELEASE}")
    subprocess.run(["tar", "-x", "-C", tmp_path], input=archived.stdout, check=True)
    name, environment = f"migrated-{secrets.token_hex(3)}", {**os.environ, "XDG_STATE_HOME": str(tmp_path / "state")}

    def run(*command: str, folder: Path = _ROOT, stdin: str = "") -> str:
        given = environment | {"PYTHONPATH": str(folder)}
        done = subprocess.run(
            command, cwd=folder, env=given, input=stdin, capture_output=True, text=True, timeout=_TIMEOUT_S, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def kubectl(*arguments: str, stdin: str = "") -> str:
        return run(*SIM, "cluster", "kubectl", *arguments, stdin=stdin)

    def in_keeper(script: str) -> str:
        retrying = 'for _ in $(seq 30); do "$@" && exit; sleep 1; done; exit 1'
        inside = ("exec", "deployment/keeper", "--", "/bin/busybox", "sh", "-ec", script)
        return run("sh", "-c", retrying, "sh", *SIM, "cluster", "kubectl", *inside)

    with removed_afterwards(name, environment):
        run(sys.executable, "-m", "sim", "cluster", "up", "--stack", name, folder=tmp_path)
        kubectl("apply", "-f", "-", stdin=_MANIFESTS)
        kubectl("wait", "--for=condition=Available", "deployments", "--all", "--timeout=5m")
        in_keeper("echo claimed > /data/file; echo scratched > /scratch/file")
        assert "stand-in" in kubectl("get", "nodes", "-o", "wide")
        keeper = kubectl("get", "pods", "-l", "app=keeper", "-o", "name")

        run(*SIM, "cluster", "up", "--stack", name)

        assert kubectl("get", "nodes", "-o", "wide").count("containerd://") == 3
        assert kubectl("get", "pods", "-l", "app=keeper", "-o", "name") == keeper, kubectl("get", "events")
        read = in_keeper("/bin/busybox wget -q -T 2 -O - http://web; /bin/busybox cat /data/file /scratch/file")
        assert read.split() == ["stand-in", "claimed", "scratched"]
