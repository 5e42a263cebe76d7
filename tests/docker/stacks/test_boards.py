"""The boards on a real Prometheus."""

from __future__ import annotations

from pathlib import Path

from sim.clock import SystemClock
from sim.documented.boards.asking import filled
from sim.documented.boards.shop import overview, services
from sim.support.waiting import poll
from sim.testing.platform import Platform
from sim.topology.load import load_topology
from tests.docker.deadlines import DEADLINE_S
from tests.docker.kept import kept_stack

_REQUESTS = 20


def test_first_errors_of_a_route_show_with_the_next_scrape(tmp_path: Path) -> None:
    """Their series does not exist before them, and does not grow afterwards."""
    with kept_stack(tmp_path, "boards-test", "--only", "gateway,questions,prometheus-0") as stack:
        prometheus = stack.servers.prometheus("prometheus-0")
        panels = (*overview(load_topology()).panels, *services(load_topology()).panels)
        queries = [panel.queries[0] for panel in panels if panel.title == "Failed requests"]
        gateway_share, service_share = (
            filled(query.expression, {"service": ["questions-service"]}) for query in queries
        )

        def wait_for(expression: str) -> float:
            found = poll(lambda: prometheus.query(expression), SystemClock(), deadline_s=DEADLINE_S, poll_s=1)
            assert found, expression
            return found[0][1]

        def statuses() -> set[int]:
            return {stack.servers.gateway().request("GET", "/api/questions").status for _ in range(_REQUESTS)}

        assert statuses() == {200}
        assert wait_for(gateway_share) == wait_for(service_share) == 0
        with Platform(stack).faults.stop("questions-service-mysql"):
            assert min(statuses()) >= 500
        failed = wait_for(
            f'sum(gateway_http_requests_total{{status=~"5..", exported_service="questions"}}) >= {_REQUESTS}'
        )
        assert wait_for(gateway_share) >= failed / wait_for("sum(gateway_http_requests_total)") - 0.01
        assert wait_for(f"({service_share}) > 0") <= 1
