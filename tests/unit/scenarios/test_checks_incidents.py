"""Each incident needs an alert that Prometheus evaluates, and that reaches a person."""

import pytest
from sim.scenarios.alerts.checks.incidents import judge_incidents

from sim.checks import operations as ops
from sim.history import Outcome
from sim.scenario import Evidence
from sim.verdict import Status
from tests.unit.samples.histories.drill_histories import seen, topology


def _status(*observations):
    return judge_incidents(Evidence(observations, topology(), "development", {})).status


@pytest.mark.parametrize(
    ("alerts", "severities", "status"),
    [
        (["A", "B"], {"B": "warning"}, Status.PASS),
        (["A"], {"B": "critical"}, Status.FAIL),
        (["A"], {"A": "info"}, Status.FAIL),
        (["A"], {"A": ""}, Status.FAIL),
        ([], {"A": "critical"}, Status.FAIL),
    ],
)
def test_one_of_its_alerts_must_page(alerts, severities, status):
    incident = seen(1.0, ops.INCIDENT, "x", alerts=alerts)
    assert _status(incident, seen(2.0, ops.EVALUATED_ALERTS, "prometheus-0", value=severities)) is status


def test_no_evidence_is_unknown():
    incident = seen(1.0, ops.INCIDENT, "x", alerts=["A"])
    silent = seen(2.0, ops.EVALUATED_ALERTS, "prometheus-0", Outcome.INDETERMINATE)
    assert {_status(), _status(incident), _status(incident, silent)} == {Status.UNKNOWN}
