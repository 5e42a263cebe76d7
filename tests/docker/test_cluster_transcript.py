"""The manual's commands from a blank machine to a drained node, pasted one after the other into one shell."""

from __future__ import annotations

import json
import os
import re
import secrets
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest

from tests.docker.kept import removed_afterwards
from tests.docker.shared_cluster import skip_without_cluster

pytestmark = pytest.mark.alone  # its start and its drain each take both cores for a minute

_MANUAL = Path(__file__).parents[2] / "docs" / "guides" / "kubernetes.md"
_SECTION = "From a blank machine to a drained node"
_TIMEOUT_S = 900
_NEXT_BLOCK = "--- next block, at second"
_PREAMBLE = """\
set -o pipefail
# Under a name of its own, since the user of this machine may have a cluster, too.
sim() {{ if [ "$1" = cluster ]; then command sim "$@" --stack {cluster}; else command sim "$@"; fi; }}
evidence() {{
  echo "failed: $1"
  [ -n "$KUBECONFIG" ] || return
  kubectl get pods -A -o wide; kubectl events -A --types Warning | tail -n 30
  tail -n 30 refused.txt "$(dirname "$KUBECONFIG")/agent.log"
}}
trap '[[ $BASH_COMMAND == *--privileged ]] || {{ evidence "$BASH_COMMAND"; exit 1; }}' ERR
trap 'evidence "no end in time"; exit 1' TERM
"""


def _pasted(folder: Path) -> list[str]:
    """The output of each block. Every command must succeed, except for the one that is there to be refused."""
    section = _MANUAL.read_text(encoding="utf-8").partition(f"## {_SECTION}\n")[2].partition("\n## ")[0]
    blocks = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)
    cluster, log = f"transcript-{secrets.token_hex(3)}", folder / "transcript.log"
    script = _PREAMBLE.format(cluster=cluster) + f'echo; echo "{_NEXT_BLOCK} $SECONDS"\n'.join(blocks)
    environment = {name: value for name, value in os.environ.items() if not name.startswith("KUBE")} | {
        "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
        "XDG_STATE_HOME": str(folder / "state"),
        "KUBECACHEDIR": str(folder / "kubectl"),
        "KUBERC": "off",
    }
    with removed_afterwards(cluster, environment), log.open("w") as output:
        shell = subprocess.Popen(
            ["bash", "-c", script],
            cwd=folder,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            start_new_session=True,
        )
        try:
            shell.wait(_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            os.killpg(shell.pid, signal.SIGTERM)
            shell.wait(_TIMEOUT_S)
        finally:
            with suppress(ProcessLookupError):  # the shoppers of a shell that failed
                os.killpg(shell.pid, signal.SIGKILL)
    printed = log.read_text(encoding="utf-8")
    assert shell.returncode == 0, printed[-20_000:]
    return printed.split(_NEXT_BLOCK)


def test_the_production_overlay_sells_survives_a_drain_scales_and_refuses_a_privileged_pod(tmp_path: Path) -> None:
    skip_without_cluster()
    applied, _, _, drained, scaled, refused, removed = _pasted(tmp_path)

    pods = {
        name: row for name, *row in re.findall(r"^\S+ +(\S+) +(\d+/\d+) +(\w+) .* (node-\d+) ", applied, re.MULTILINE)
    }
    pods = {name: row for name, row in pods.items() if not name.startswith("coredns-")}
    running = {name for name, (ready, status, _) in pods.items() if (ready, status) == ("1/1", "Running")}
    jobs = sorted(name.rpartition("-")[0] for name in set(pods) - running)
    assert jobs == ["minio-setup", "mysql-backup-setup"], applied
    # 14 of the shop, 11 databases, Redis, MinIO, 3 brokers, Traefik, Prometheus, Alertmanager, 1 + 3 exporters.
    assert len(running) == 37, applied

    order = json.loads((tmp_path / "order.json").read_text(encoding="utf-8"))
    assert [(line["sku"], line["quantity"]) for line in order["lines"]] == [("KIT-NPPG-0000", 1)]

    database = next(name for name in pods if name.startswith("orders-service-mysql"))
    assert f"pod/{database} evicted" in drained, drained
    before, after = map(int, re.findall(r"^(\d+) orders acknowledged$", drained, re.MULTILINE))
    acknowledged = (tmp_path / "acknowledged.txt").read_text(encoding="utf-8").split()
    stored = set((tmp_path / "stored.txt").read_text(encoding="utf-8").split())
    assert 0 < before < after <= len(set(acknowledged)) == len(acknowledged)
    assert {order["order_id"], *acknowledged} <= stored
    assert "\n0 acknowledged orders are lost\n" in drained

    assert re.findall(r"^auth-service-hpa .* (\d+) +\w+$", scaled, re.MULTILINE)[0] == "1", scaled
    assert "New size: 2; reason: cpu resource utilization (percentage of request) above target" in scaled, scaled

    assert re.search(r'Forbidden.*violates PodSecurity "restricted:latest": privileged', refused), refused
    assert "removed:" in removed
