"""The incidents' files, and which of them a stack can have."""

import re
import subprocess
from pathlib import Path

import pytest

from sim.errors import BadInput
from sim.exercises.casting import draw, possible_incidents
from sim.exercises.incident import known_incidents
from sim.exercises.site import Target
from sim.topology.load import read_topology_file

_ROOT = Path(__file__).parents[3]
_GUIDE = (_ROOT / "docs/guides/on-call.md").read_text()
_OWN = re.search(r"```toml\n(.*?)```", _GUIDE, re.DOTALL)[1]
_ONE_NODE, _THREE_NODES = Target("rabbitmq", ["mq"]), Target("rabbitmq", ["mq-0", "mq-1", "mq-2"])


@pytest.fixture
def own_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "incidents").mkdir()
    return tmp_path / "incidents/read-only.toml"


@pytest.mark.parametrize("name", known_incidents())
def test_each_has_hints_valid_lines_and_alerts_with_a_runbook(name):
    incident = known_incidents()[name]
    rules = {rule.name for rule in read_topology_file(None).topology.monitoring.prometheus.rules}
    runbook = (_ROOT / "docs/runbooks/alerts.md").read_text()
    assert incident.hints
    assert incident.alerts
    assert all(alert in rules and f"## {alert}\n" in runbook for alert in incident.alerts)
    assert f"`{name}`" in _GUIDE
    for line in (
        *incident.strike,
        *incident.repair,
        *incident.for_manifests().strike,
        *incident.for_manifests().repair,
    ):
        subprocess.run(["sh", "-n", "-c", line], check=True)


def test_a_lost_quorum_on_one_node_is_refused_with_those_that_it_can_have():
    with pytest.raises(BadInput, match="rabbitmq on a journey's path, with 3 pods") as refused:
        draw(known_incidents(), [_ONE_NODE], "development", name="lost-quorum", seed=1)
    assert refused.value.next_step == "one that it can have: publishers-blocked"

    cast = draw(known_incidents(), [_THREE_NODES], "development", name="lost-quorum", seed=1)
    assert len({cast.variables["SERVER"], cast.variables["OTHER_SERVER"]}) == 2


@pytest.mark.parametrize(("variables", "fits"), [({"DB_USER": "shop"}, True), ({}, False)])
def test_an_incident_fits_only_where_its_variables_have_a_value(variables, fits):
    possible = possible_incidents(known_incidents(), [Target("mysql", ["db"], variables)], "")
    assert ("half-rotated-password" in possible) is fits
    assert "dropped-table" not in possible


def test_on_manifests_a_workload_is_scaled_down_if_it_may_be():
    scalable = Target("mysql", ["db"], {"WORKLOAD": "statefulset/db", "NAMESPACE": "shop", "REPLICAS": "1"})
    cast = draw(known_incidents(), [scalable], "", name="database-down", seed=1)
    assert list(map(cast.filled, cast.incident.strike)) == ["kubectl -n shop scale statefulset/db --replicas=0"]
    with pytest.raises(BadInput, match="without losing a PVC"):
        draw(known_incidents(), [Target("mysql", ["db"])], "", name="database-down", seed=1)


def test_a_seed_draws_the_same_incident_and_server_as_its_name_does():
    targets = [_THREE_NODES, Target("mysql", ["a"]), Target("mysql", ["b"])]
    casts = [draw(known_incidents(), targets, "development", name=None, seed=seed) for seed in range(40)]
    assert len({cast.name for cast in casts}) == 4
    assert casts == [
        draw(known_incidents(), targets, "development", name=cast.name, seed=seed) for seed, cast in enumerate(casts)
    ]


@pytest.mark.parametrize(("name", "message"), [(None, "No incident fits"), ("lost-qorum", "lost-quorum")])
def test_nothing_to_draw_is_bad_input(name, message):
    with pytest.raises(BadInput, match=message):
        draw(known_incidents(), [], "", name=name, seed=1)


@pytest.mark.parametrize("saved", [_OWN.encode(), _OWN.replace("\n", "\r\n").encode("utf-8-sig")], ids=["clean", "BOM"])
def test_a_team_adds_the_guides_incident(own_file, saved):
    own_file.write_bytes(saved)
    cast = draw(known_incidents(), [Target("mysql", ["db"])], "", name="read-only", seed=1)
    assert cast.filled(cast.incident.cause) == "A failover script has left db read-only."


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        (_OWN.replace("hints", "hint"), "unknown field `hint`"),
        (_OWN.partition("repair =")[0], "repair"),
        ("=", "line 1"),
    ],
)
def test_a_wrong_file_is_named_with_its_cause(own_file, text, cause):
    own_file.write_text(text)
    with pytest.raises(BadInput, match=f"read-only.toml is no valid incident: .*{cause}"):
        known_incidents()
