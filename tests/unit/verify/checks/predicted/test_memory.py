"""A cache's own bound against its container's memory limit."""

from __future__ import annotations

import pytest

from sim.verify.checks.predicted.memory import predict_outgrown_limit
from tests.unit.samples.verifications.verify_live_sample import deployment, env, inventory_of

_LIMITED = {"resources": {"limits": {"memory": "256Mi"}}}


def predicted(image="redis:7", **own):
    return list(predict_outgrown_limit(inventory_of(deployment("cache", image, **own))))


@pytest.mark.parametrize(
    ("args", "having"),
    [
        ([], "no maxmemory"),
        (["--maxmemory-policy", "allkeys-lru"], "no maxmemory"),
        (["--maxmemory", "0"], "no maxmemory"),
        (["--maxmemory", "256mb"], "maxmemory 256Mi"),
        (["--maxmemory", "256m"], "maxmemory 244Mi"),
        (["--maxmemory", "2GB"], "maxmemory 2048Mi"),
    ],
)
def test_a_bound_that_is_not_below_the_limit_is_a_warning(args, having):
    (found,) = predicted(args=args, **_LIMITED)
    assert f"a memory limit of 256Mi and {having}" in found.message
    assert (found.severity, found.place.file.rpartition("/0/")[2]) == ("warning", "resources/limits/memory")
    assert f"--maxmemory {146 if '244' in having else 153}mb" in found.fix


@pytest.mark.parametrize(
    "own",
    [
        {},
        {"args": ["--maxmemory", "240m"], **_LIMITED},
        {"args": ["--maxmemory", "$(UNKNOWN)"], **_LIMITED},
        {"args": ["/etc/redis/in-the-image.conf"], **_LIMITED},
        {"image": "bitnami/redis:7", "env": env(REDIS_EXTRA_FLAGS="--maxmemory 100mb"), **_LIMITED},
        {"image": "shop/own-cache:1", "ports": [{"containerPort": 6379}], **_LIMITED},
    ],
)
def test_nothing_is_predicted_without_a_limit_or_where_a_bound_may_be_set(own):
    assert predicted(**own) == []
