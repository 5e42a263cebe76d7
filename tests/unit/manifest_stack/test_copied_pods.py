"""Copied files reach the pods of their workload, and not those of one with a similar name."""

import re

import pytest

from sim.manifest_stack.watch.copying import pod_name_pattern

_NEIGHBOURS = ("web-db-0", "web-db-x7k2p", "web-migrate-x7k2p", "web-admin-5d9c7b6f48-x7k2p", "web-debug")


@pytest.mark.parametrize(
    ("kind", "pod"),
    [
        ("Deployment", "web-5d9c7b6f48-x7k2p"),
        ("StatefulSet", "web-10"),
        ("DaemonSet", "web-x7k2p"),
        ("CronJob", "web-29981310-x7k2p"),
        ("Pod", "web"),
    ],
)
def test_only_its_own_pods_match(kind, pod):
    pattern = pod_name_pattern(kind, "web")

    assert [name for name in (pod, *_NEIGHBOURS) if re.fullmatch(pattern, name)] == [pod]
