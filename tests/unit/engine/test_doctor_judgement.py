"""How ``sim doctor`` rates what it found on the machine."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from sim.engine.doctor.doctor_checks import Facts, Level, healthy, judge

GIB = 1 << 30
SUITABLE_MACHINE = Facts(
    address="unix:///var/run/docker.sock",
    found_by="Docker's socket",
    product="Docker 28.0",
    api_version="1.43",
    cpus=4,
    memory_bytes=16 * GIB,
    available_memory_bytes=12 * GIB,
    disk_path="/var/lib/docker",
    disk_free_bytes=50 * GIB,
    free_subnets=200,
    subnet_range="10.213.0.0/16",
    storage_driver="overlay2",
    cgroup_version="2",
    local=True,
    netem=True,
    nftables=True,
)


@pytest.mark.parametrize(
    "change", [{}, {"local": False, "remote": True}, {"product": "Docker 27.5.1", "is_in_own_vm": True}]
)
def test_suitable_machine_passes_every_check_without_advice(change: dict[str, Any]) -> None:
    checks = judge(replace(SUITABLE_MACHINE, **change))
    assert {check.level for check in checks} == {Level.OK}
    assert not any(check.advice for check in checks)
    assert healthy(checks)


@pytest.mark.parametrize(
    ("change", "name", "level"),
    [
        ({"api_version": "1.40"}, "API version", Level.PROBLEM),
        ({"api_version": "1.9"}, "API version", Level.PROBLEM),
        ({"cpus": 1}, "CPUs", Level.WARNING),
        ({"available_memory_bytes": 4 * GIB}, "memory", Level.WARNING),
        ({"available_memory_bytes": GIB}, "memory", Level.PROBLEM),
        ({"disk_free_bytes": 6 * GIB}, "disk", Level.WARNING),
        ({"disk_free_bytes": GIB}, "disk", Level.PROBLEM),
        ({"disk_free_bytes": None}, "disk", Level.WARNING),
        ({"free_subnets": 2}, "address pools", Level.WARNING),
        ({"free_subnets": 0}, "address pools", Level.PROBLEM),
        ({"storage_driver": "vfs"}, "storage driver", Level.WARNING),
        ({"orphan_stacks": ("old",)}, "leftovers", Level.WARNING),
        ({"foreign_containers": 60, "available_memory_bytes": 4 * GIB}, "other containers", Level.WARNING),
        ({"nftables": False}, "nftables", Level.WARNING),
        ({"product": "Podman 5.4"}, "engine", Level.PROBLEM),
        ({"rootless": True}, "engine", Level.WARNING),
        ({"product": "Docker 27.5.1"}, "loopback", Level.WARNING),
    ],
)
def test_one_unsuitable_fact_lowers_its_own_check_and_gives_advice(
    change: dict[str, Any], name: str, level: Level
) -> None:
    checks = {check.name: check for check in judge(replace(SUITABLE_MACHINE, **change))}
    assert checks[name].level is level
    assert checks[name].advice
    assert healthy(tuple(checks.values())) is (level is not Level.PROBLEM)


def test_many_other_containers_are_ok_while_memory_suffices() -> None:
    checks = {check.name: check for check in judge(replace(SUITABLE_MACHINE, foreign_containers=60))}
    assert checks["other containers"].level is Level.OK
    assert "60" in checks["other containers"].found
