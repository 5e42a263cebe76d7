"""``--fix`` on real servers: each fix is applied over the running old version, and says what became of the data."""

from __future__ import annotations

import subprocess

import pytest

from sim.verify.saved.folder import judge_folder
from tests.docker.kept import SIM

_REDIS = """\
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
          args: [--appendonly, "yes"]
          ports: [{containerPort: 6379}]
          readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 1}
          volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, emptyDir: {}}]
---
apiVersion: v1
kind: Service
metadata: {name: store}
spec: {selector: {app: store}, ports: [{port: 6379}]}
"""
_POSTGRESQL = """\
---
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}}}
spec:
  strategy: {{type: Recreate}}
  selector: {{matchLabels: {{app: {name}}}}}
  template:
    metadata: {{labels: {{app: {name}}}}}
    spec:
      securityContext: {{runAsUser: {user}}}
      containers:
        - name: postgres
          image: postgres:17
          env:
            - {{name: POSTGRES_HOST_AUTH_METHOD, value: trust}}
          readinessProbe: {{tcpSocket: {{port: 5432}}, periodSeconds: 1}}
"""
_NOT_ROOT = _POSTGRESQL.format(name="forgetful", user=999)
_UNSYNCED = (
    _POSTGRESQL.format(name="hasty", user=0)
    + """\
          args: [-c, fsync=off]
          volumeMounts: [{name: data, mountPath: /var/lib/postgresql/data, subPath: data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: hasty}}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: hasty}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
"""
)


@pytest.mark.gate
def test_fixes_are_proved_over_the_old_version_and_its_data(tmp_path):
    manifests = _REDIS + _NOT_ROOT + _UNSYNCED
    (tmp_path / "store.yaml").write_text(manifests)
    drill = ["--only", "1,3,5", "--drills", "rollout", "--workload", "store"]
    command = [*SIM, "verify", "store.yaml", "--no-topology", *drill, "--fix", "--jobs", "2"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    folder = tmp_path / "reports/verify/latest"

    fixes = {fix.keys[0][1].removeprefix("Deployment "): fix for fix in judge_folder(folder).fixes if fix.files}
    assert {name: fix.state for name, fix in fixes.items()} == dict.fromkeys(
        ("store", "forgetful", "hasty"), "proved"
    ), done.stdout
    assert "were lost" in fixes["store"].before
    assert " 0 lost" in fixes["store"].after
    assert "kubectl patch deployment store" in fixes["store"].cost
    for name in ("store", "forgetful"):
        assert "written before the upgrade are missing" in fixes[name].upgrade
        assert "starts on an empty volume" in fixes[name].cost
    assert fixes["hasty"].upgrade.endswith("that it acknowledged before and during the upgrade are there.")
    assert (tmp_path / "store.yaml").read_text() == manifests
    subprocess.run(["git", "apply", str(folder / "fixes.patch")], cwd=tmp_path, check=True)
    assert "/var/lib/postgresql/data/pgdata" in (tmp_path / "store.yaml").read_text()
