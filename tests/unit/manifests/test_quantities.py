"""Quantities in manifests mean what they mean to Kubernetes."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from sim.manifests.read.values import amount
from sim.support.marked_yaml import Plain
from sim.support.quantities import parse_cpu_cores, parse_duration_s, parse_memory_bytes
from tests.unit.samples.audit_mistakes import manifest, workload
from tests.unit.samples.auditing import audit_manifests


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        *((".5Gi", 2**29), ("1Pi", 2**50), ("2Ei", 2**61), ("1288490188800m", 1288490188.8), ("+1.Ki", 1024)),
        *(("500u", 0.0005), ("7n", 7e-9), ("1e3", 1000), ("12E-1", 1.2), (0.25, 0.25), ("0Gi", 0), (0, 0)),
        ("1e999999999", 2.0**63),
    ],
)
def test_every_notation_is_read(written: Plain, meant: float) -> None:
    assert amount(written) == meant


@pytest.mark.parametrize(
    "written",
    [
        *("NaN", "sNaN", "sNaNGi", "Infinity", "infMi", float("nan"), float("inf"), "1e999999Ei", f"1e{'9' * 30}"),
        *(True, None, "", "Gi", "1GB", "1mi", "-1", [1], {"a": 1}),
    ],
)
def test_a_bad_value_is_no_quantity(written: Plain) -> None:
    assert amount(written) is None


@pytest.mark.parametrize(
    ("hard", "limit", "is_exceeded"),
    [
        *((".5Gi", "1Gi", True), ("2e9", "1Gi", True), ("1Ti", "1Pi", True), ("1Gi", "1e999999", True)),
        *(("1Gi", ".5Gi", False), ("1Pi", "1Gi", False), ("1e999999", "1Gi", False), (".nan", ".inf", False)),
        ("1e-320", "1Gi", True),
    ],
)
def test_quota_is_compared_in_any_notation(tmp_path: Path, hard: str, limit: str, *, is_exceeded: bool) -> None:
    quota = manifest("ResourceQuota", "team", f"spec: {{hard: {{limits.memory: {hard}}}}}")
    pods = workload("web", f"resources: {{limits: {{memory: {limit}}}}}", spec="replicas: 2")
    (tmp_path / "app.yaml").write_text(quota + pods)
    errors = [each.rule.name for each in audit_manifests(tmp_path, tmp_path).findings if each.severity.is_error]
    assert ("quota-exceeded" in errors) is is_exceeded


def test_a_topology_still_rejects_the_unit_of_another_resource() -> None:
    assert (parse_memory_bytes(".5Gi"), parse_memory_bytes("1e3Mi"), parse_cpu_cores(".5")) == (2**29, 1000 << 20, 0.5)
    with pytest.raises(ValueError, match="write 2048Mi"):
        parse_memory_bytes("2048m")
    with pytest.raises(ValueError, match="CPU quantity"):
        parse_cpu_cores("1k")


def test_a_duration_of_go_may_have_its_units_in_any_order() -> None:
    assert parse_duration_s("30m1h", any_order=True) == 5400


def test_reading_a_quantity_does_not_import_the_whole_client() -> None:
    program = (
        "import sys; from sim.manifests.read.values import amount; print(amount('1k'), 'kubernetes' in sys.modules)"
    )
    assert subprocess.check_output([sys.executable, "-c", program], text=True) == "1000.0 False\n"
