"""The size of the nodes that a scenario counts."""

import pytest
from sim.scenarios.kubernetes.table import SCENARIOS

from sim.documented.run.selection import on_nodes_of_the_target
from sim.support.settings.project import FILE_VARIABLE


@pytest.mark.parametrize(
    ("settings", "size"),
    [
        ("", (4, 16)),
        ('target = "saved.json"', (4, 16)),
        ('[[target.pools]]\ncount = 3\ncpu = "7500m"\nmemory = "30Gi"', (7.5, 30)),
    ],
)
def test_it_is_that_of_the_projects_first_pool(settings, size, tmp_path, monkeypatch):
    (tmp_path / "sim.toml").write_text(settings)
    monkeypatch.setenv(FILE_VARIABLE, str(tmp_path / "sim.toml"))
    (scenario,) = (on_nodes_of_the_target(each) for each in SCENARIOS if each.name == "kubernetes/node-count")
    assert (scenario.parameters["node_cpus"], scenario.parameters["node_memory_gib"]) == size
