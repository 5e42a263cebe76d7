"""The manual's commands from a blank machine to a drained node, pasted one after the other into one shell."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from tests.docker.kubernetes.transcript import pasted
from tests.docker.shared_cluster import skip_without_cluster

pytestmark = pytest.mark.alone  # its start and its drain each take both cores for a minute


def test_the_production_overlay_sells_survives_a_drain_scales_and_refuses_a_privileged_pod(tmp_path: Path) -> None:
    skip_without_cluster()
    applied, _, _, drained, scaled, refused, removed = pasted("From a blank machine to a drained node", tmp_path)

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
