"""A database is killed: the documented alert must fire, be delivered, and resolve when the database is back."""

from __future__ import annotations

from sim.documented.checks.alerted import judge_alerted
from sim.faults.fault import Handle
from sim.faults.kill import Kill
from sim.scenario import Scenario, ScenarioContext

from ..alerting import AlertCause, see_alerts


def _dead_database(context: ScenarioContext) -> Handle:
    database = context.chosen_server or context.rng.choice(context.plan.of_kind("mysql")).name
    server = context.servers.sql(database)
    return Kill(database, ready=lambda: bool(server.version())).inject(context)


DEAD_DATABASE = AlertCause("DatabaseConnectionFailure", _dead_database, fires_s=180.0, clears_s=120.0)

SCENARIOS: tuple[Scenario, ...] = (
    Scenario(
        name="failover/database-alert",
        claim="When a database is killed, the documented alert fires on every Prometheus, reaches its "
        "channels, and resolves again.",
        section="9",
        needs=("mysql", "mysql-exporter", "prometheus", "alertmanager", "alert-sink"),
        run=lambda context: see_alerts(context, DEAD_DATABASE),
        judge=judge_alerted(DEAD_DATABASE.alert),
        essential=False,
        source="Prometheus documentation, Alerting rules; Chaos Toolkit, steady-state hypothesis",
        parameters={"fires_within_s": DEAD_DATABASE.fires_s, "clears_within_s": DEAD_DATABASE.clears_s or 0.0},
    ),
)
