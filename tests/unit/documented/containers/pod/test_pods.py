"""Placeholders, secrets, names and limits of containers; waiting with a deadline; repeated attempts to pause."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sim.documented.containers.pod.pod_containers import _limit_options, filled
from sim.documented.containers.pod.pods import PodEngine
from sim.engine import labels
from sim.errors import RigError
from sim.stacks.saved import secrets
from sim.support.waiting import wait_until
from sim.topology.plan.model import PLACEHOLDER, Limits
from tests.unit.documented.containers.startup_helpers import VirtualClock
from tests.unit.samples.topologies.plan_sample import plan, server


def test_every_placeholder_in_a_text_is_replaced() -> None:
    assert filled("a=${A} b=${B_2},${A}", {"A": "1", "B_2": "2"}) == "a=1 b=2,1"


@pytest.mark.parametrize("text", ["$labels.job", "cost: 5$", "${", "${lower}", "${1}", "$$", "$(hostname)", "${A B}"])
def test_dollar_signs_that_are_no_placeholder_stay_unchanged(text: str) -> None:
    assert filled(text, {"A": "1"}) == text


def test_placeholder_without_a_value_stays_unchanged() -> None:
    """An unusable password is better than an empty one."""
    assert filled("x=${UNKNOWN}", {"A": "1"}) == "x=${UNKNOWN}"


def test_value_that_looks_like_a_placeholder_is_not_replaced() -> None:
    assert filled("${A}", {"A": "${B}", "B": "no"}) == "${B}"


def test_generated_secrets_fill_every_placeholder_of_the_plan() -> None:
    stack_plan = plan()
    values = secrets.generate(stack_plan.secret_names)
    for spec in stack_plan.servers:
        for text in (*spec.environment.values(), *(f.content for f in spec.files)):
            assert not PLACEHOLDER.search(filled(text, values)), spec.name


def test_secrets_are_unique_and_hexadecimal() -> None:
    """So they need no quoting in SQL, INI, YAML, JSON or an Erlang cookie."""
    names = plan().secret_names
    first, second = secrets.generate(names), secrets.generate(names)
    assert tuple(first) == names
    assert len({*first.values(), *second.values()}) == 2 * len(names)
    assert all(len(v) == 32 and int(v, 16) >= 0 for v in first.values())


def test_container_with_a_memory_limit_gets_no_swap() -> None:
    """If it exceeds its limit it is killed, as in Kubernetes."""
    limited = replace(server("r"), limits=Limits(memory_bytes=512, cpu_cores=0.25))
    assert _limit_options(limited) == {"mem_limit": 512, "memswap_limit": 512, "nano_cpus": 250_000_000}


def test_server_without_limits_has_no_limit_options() -> None:
    assert _limit_options(server("r")) == {}


def test_two_stacks_share_no_container_network_or_volume_name() -> None:
    for name in (labels.container_name, labels.pause_name, labels.volume_name):
        assert name("s1", "redis") != name("s2", "redis")
    assert labels.network_name("s1") != labels.network_name("s2")
    assert labels.container_name("s1", "redis") != labels.pause_name("s1", "redis")


def test_wait_until_returns_the_seconds_until_the_condition_held() -> None:
    clock = VirtualClock()
    left = [None, "almost", "not yet"]
    assert wait_until(left.pop, "it is so", clock, deadline_s=5.0, poll_s=1.0) == 2.0


def test_wait_until_raises_at_the_deadline_with_the_last_evidence() -> None:
    with pytest.raises(RigError, match=r"it is so: timed out after 3 s") as caught:
        wait_until(lambda: "still not", "it is so", VirtualClock(), deadline_s=2.0, poll_s=1.0)
    assert caught.value.evidence == "still not"


@pytest.mark.parametrize(("error", "tries"), [("unable to freeze: unknown", 3), ("no such container", 1)])
def test_pause_is_tried_three_times_if_the_container_cannot_be_frozen(
    error: str, tries: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """That happens on a busy machine and passes. Other errors are raised at once."""
    asked: list[str] = []

    def act(_engine: PodEngine, server: str, _action: str) -> None:
        asked.append(server)
        raise RigError(f"Could not pause {server}.", evidence=error)

    monkeypatch.setattr(PodEngine, "_act", act)
    with pytest.raises(RigError, match="Could not pause redis"):
        object.__new__(PodEngine).pause("redis")
    assert asked == ["redis"] * tries
