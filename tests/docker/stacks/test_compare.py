"""Two builds of a service in turns on a real platform: what got dearer is called, and all is as it was afterwards."""

from __future__ import annotations

import secrets
from collections.abc import Iterator
from pathlib import Path

import pytest

from sim.checks.statistics.changes import Call
from sim.documented.comparison.judgement import FEWEST_REPEATS
from sim.documented.containers.stack import DocumentedStack
from sim.verdict import Status
from tests.bench.compare import SERVERS, SERVICE, compared, told
from tests.docker.kept import kept_stack

pytestmark = pytest.mark.alone


@pytest.fixture
def platform(tmp_path: Path) -> Iterator[DocumentedStack]:
    with kept_stack(tmp_path, f"compare-{secrets.token_hex(3)}", "--only", SERVERS) as stack:
        yield stack


def test_a_build_whose_requests_cost_more_is_called_and_the_service_is_as_it_was(platform: DocumentedStack) -> None:
    """By its processor time, beside a neighbour that did not change, on whatever machine this is."""
    found = compared(platform, "works more", seed=1, repeats=FEWEST_REPEATS, worse=2)
    assert found.paired
    assert found.status is Status.FAIL, told(found)
    cost = next(change for change in found.changes if change.metric == "cpu_ms_per_request")
    assert cost.call is Call.REGRESSION, told(found)
    assert cost.beside
    assert platform.control.state(SERVICE).state == "running"
    digests = [{i.digest for i in r.record.images if i.component == "service"} for r in found.before.repeats]
    assert digests == [{platform.plan.server(SERVICE).image.digest}] * len(found.before.repeats)
