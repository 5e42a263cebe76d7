"""``--fix`` on a real Redis: the keys that it lost on an emptyDir are kept with the patch."""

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


@pytest.mark.gate
def test_a_pvc_is_proved_to_keep_the_keys(tmp_path):
    (tmp_path / "store.yaml").write_text(_REDIS)
    command = [*SIM, "verify", "store.yaml", "--no-topology", "--only", "1,3,5", "--drills", "rollout", "--fix"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    folder = tmp_path / "reports/verify/latest"

    (fix,) = (each for each in judge_folder(folder).fixes if "PVC" in each.title)
    assert fix.state == "proved", (fix, done.stderr)
    assert "were lost" in fix.before
    assert " 0 lost" in fix.after
    assert (tmp_path / "store.yaml").read_text() == _REDIS
    subprocess.run(["git", "apply", str(folder / "fixes.patch")], cwd=tmp_path, check=True)
