"""The boards of the shop: all of it as its customers see it through the gateway, and one service after another."""

from __future__ import annotations

from sim.documented.boards.alerts import alert_panels
from sim.documented.boards.model import Board, Panel, PanelThreshold, Query, Variable
from sim.documented.boards.rates import rate_from_zero
from sim.services.contract.signals import GATEWAY_SIGNALS, LATENCY, SATURATION, SERVICE_SIGNALS, TRAFFIC
from sim.topology.model import Topology

_FAILED = 'status=~"5.."'
# A gateway that is starting answers its readiness probe with 503, which no customer sees.
_NO_PROBE = 'route!~"/health.*"'
# A scrape target has a label `service` of its own, so Prometheus renames the gateway's.
_CALLED = "exported_service"

FAILED_REQUESTS = "Failed requests by service"
"""The panel that is shown with every failed request."""


def overview(topology: Topology) -> Board:
    asked, waiting = GATEWAY_SIGNALS[TRAFFIC], GATEWAY_SIGNALS[SATURATION]
    slow, promised = f"{GATEWAY_SIGNALS[LATENCY].removesuffix('_count')}_bucket", topology.gateway.objectives
    by_service = f"sum by ({_CALLED})"
    requests = rate_from_zero(asked)
    failures = rate_from_zero(f"{asked}{{{_FAILED}, {_NO_PROBE}}}")
    all_requests = f"sum({requests})"
    return Board(
        key="overview",
        title="E-commerce overview",
        description="Do requests succeed, how fast, and which service is the cause if not?",
        panels=(
            Panel(
                "Alerts firing",
                "Alerts that are firing now; the dashboards below have a panel for each.",
                "none",
                (Query('count(ALERTS{alertstate="firing"}) or vector(0)', "alerts"),),
                PanelThreshold(1),
                latest=True,
            ),
            Panel(
                "Requests",
                "Requests that the gateway answered.",
                "reqps",
                (Query(all_requests, "requests"),),
                latest=True,
            ),
            Panel(
                "Failed requests",
                "Share of requests answered with a 5xx status. The limit is the gateway's objective.",
                "percentunit",
                (Query(f"(sum({failures}) or vector(0)) / {all_requests}", "failed"),),
                PanelThreshold(promised.error_share),
                latest=True,
            ),
            Panel(
                "Targets that answer",
                "Share of all scraped servers and exporters that are up.",
                "percentunit",
                (Query("sum(up) / count(up)", "up"),),
                PanelThreshold(1, below=True),
                latest=True,
            ),
            Panel(
                "Requests by service",
                "Requests that the gateway answered, by the service that they were for.",
                "reqps",
                (Query(f"{by_service} ({requests})", f"{{{{{_CALLED}}}}}"),),
            ),
            Panel(
                FAILED_REQUESTS,
                "Share of a service's requests that the gateway answered with a 5xx status.",
                "percentunit",
                (
                    Query(
                        f"({by_service} ({failures}) or 0 * {by_service} ({requests})) / {by_service} ({requests})",
                        f"{{{{{_CALLED}}}}}",
                    ),
                ),
                PanelThreshold(promised.error_share),
            ),
            Panel(
                "Time to answer by service",
                "99th percentile of response times. The limit is the gateway's objective.",
                "s",
                (
                    Query(
                        f"histogram_quantile(0.99, sum by (le, {_CALLED}) ({rate_from_zero(slow)}))",
                        f"{{{{{_CALLED}}}}}",
                    ),
                ),
                PanelThreshold(promised.p99_s),
            ),
            Panel(
                "Requests in progress",
                "Requests that wait for a service. They pile up when it gets slow.",
                "none",
                (Query(f"{by_service} ({waiting})", f"{{{{{_CALLED}}}}}"),),
                PanelThreshold(topology.gateway.max_in_flight),
            ),
            *alert_panels(topology, "microservices"),
        ),
    )


def services(topology: Topology) -> Board:
    of_it = '{service=~"$service"}'
    failed = f'{{service=~"$service", {_FAILED}}}'
    asked, working = SERVICE_SIGNALS[TRAFFIC], SERVICE_SIGNALS[SATURATION]
    duration = f"{SERVICE_SIGNALS[LATENCY].removesuffix('_count')}_bucket"
    requests = rate_from_zero(asked + of_it)
    failures = rate_from_zero(asked + failed)
    promised = topology.gateway.objectives
    return Board(
        key="services",
        title="Per service",
        description="The four golden signals of one service or several, and whether their pods stay up.",
        variable=Variable("service", asked, "service"),
        panels=(
            Panel(
                "Requests by route",
                "Requests that the service answered.",
                "reqps",
                (Query(f"sum by (service, route) ({requests})", "{{service}} {{route}}"),),
            ),
            Panel(
                "Failed requests",
                "Share of requests that the service answered with a 5xx status, as when its database is down.",
                "percentunit",
                (
                    Query(
                        f"(sum by (service) ({failures})"
                        f" or 0 * sum by (service) ({requests}))"
                        f" / sum by (service) ({requests})",
                        "{{service}}",
                    ),
                ),
                PanelThreshold(promised.error_share),
            ),
            Panel(
                "Time to answer",
                "Median and 99th percentile from the delivery of a request to its response.",
                "s",
                tuple(
                    Query(
                        f"histogram_quantile({share}, sum by (le, service) ({rate_from_zero(duration + of_it)}))",
                        f"{{{{service}}}} {name}",
                    )
                    for share, name in ((0.5, "median"), (0.99, "99 %"))
                ),
                PanelThreshold(promised.p99_s),
            ),
            Panel(
                "Requests in progress",
                "Requests that the service is working on.",
                "none",
                (Query(f"sum by (service) ({working}{of_it})", "{{service}}"),),
            ),
            Panel(
                "Pods that answer",
                "Share of the service's pods that Prometheus can scrape.",
                "percentunit",
                (Query(f"sum by (service) (up{of_it}) / count by (service) (up{of_it})", "{{service}}"),),
                PanelThreshold(1, below=True),
            ),
            Panel(
                "Restarts in 15 minutes",
                "Restarts of containers in pods whose names begin with the service's, its database's included.",
                "none",
                (
                    Query(
                        'sum by (pod) (increase(kube_pod_container_status_restarts_total{pod=~"$service-.*"}[15m]))',
                        "{{pod}}",
                    ),
                ),
                PanelThreshold(1),
            ),
        ),
    )
