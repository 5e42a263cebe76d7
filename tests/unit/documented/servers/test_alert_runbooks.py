"""Each alert's runbook link leads to a section that names the alert's scenario, and its commands exist."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
import yaml
from sim.scenarios.alerts.coverage import TRIED_BY

from sim.documented.run.selection import select
from sim.documented.servers.prometheus.plan import alert_rules
from sim.faults.table import FAULTS
from sim.scenarios import SCENARIOS
from sim.topology.model import AlertRule
from tests.unit.samples.topologies.plan_sample import packaged

_ROOT = Path(__file__).parents[4]
_RULES = packaged().monitoring.prometheus.rules
_PAGE = _ROOT / "docs" / "runbooks" / "alerts.md"


@pytest.mark.parametrize("rule", _RULES, ids=lambda rule: rule.name)
def test_runbook_link_leads_to_a_section_that_names_the_alerts_scenario(rule: AlertRule) -> None:
    page, _, anchor = rule.runbook.partition("#")
    sections = {text.partition("\n")[0].lower(): text for text in (_ROOT / page).read_text().split("\n## ")}
    drill = TRIED_BY[rule.name]
    assert drill in sections[anchor] or f"sim drill {drill.removeprefix('failover/')}" in sections[anchor]


def test_alert_has_a_runbook_annotation_only_if_its_rule_has_a_link() -> None:
    rules = (_RULES[0], _RULES[1].model_copy(update={"runbook": ""}))
    written = yaml.safe_load(alert_rules(rules))["groups"][0]["rules"]
    assert [rule["annotations"].get("runbook_url") for rule in written] == [_RULES[0].runbook, None]


def test_scenarios_drills_and_faults_named_in_the_runbook_exist() -> None:
    text = _PAGE.read_text()
    for name in re.findall(r"sim run (\S+?)[`\s]", text):
        assert select(SCENARIOS, (name,))
    for name in re.findall(r"sim drill (\S+?)`", text):
        assert f"failover/{name}" in SCENARIOS
    for name in re.findall(r"sim fault inject (\S+) ", text):
        assert name in FAULTS
