"""The only stack is not destroyed from another project's folder, and waiting data is announced by any command."""

import pytest

from sim.backends.containers.data import freshness
from sim.backends.containers.saved import checkpoints, cluster_state, state
from sim.cli.stack.other_project import require_own_stack
from sim.errors import BadInput


@pytest.fixture(autouse=True)
def _state(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.delenv("SIM_STACK", raising=False)
    monkeypatch.delenv("SIM_PROJECT", raising=False)
    state.folder("shop").mkdir(parents=True)


@pytest.fixture
def enter(tmp_path, monkeypatch):
    def in_folder(folder, *files):
        for name in (f"{folder}/README", "shop/all.yaml", *files):
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).touch()
        cluster_state.mark_developed("shop", tmp_path / "shop")
        monkeypatch.chdir(tmp_path / folder)

    return in_folder


@pytest.mark.parametrize(
    "place",
    [("blog", "blog/app.yaml"), ("blog/src", "blog/sim.toml"), ("blog", "blog/.git"), ("shop/blog", "shop/blog/.git")],
)
def test_in_another_project_it_takes_the_name_or_yes(enter, place, monkeypatch):
    enter(*place)
    with pytest.raises(BadInput, match="--stack shop, or --yes"):
        require_own_stack("sim down", "shop", is_named=False, yes=False)
    require_own_stack("sim down", "shop", is_named=True, yes=False)
    require_own_stack("sim down", "shop", is_named=False, yes=True)
    monkeypatch.setenv("SIM_STACK", "shop")
    require_own_stack("sim down", "shop", is_named=False, yes=False)


@pytest.mark.parametrize("place", [("shop",), ("shop/k8s", "shop/k8s/db.yaml"), ("src", ".git"), ("notes",)])
def test_in_its_own_project_or_in_none_nobody_is_asked(enter, place):
    enter(*place)
    require_own_stack("sim down", "shop", is_named=False, yes=False)


@pytest.mark.parametrize(
    ("fields", "warning"),
    [
        ({"is_complete": True}, "A test run has not restored the data of stack shop"),
        ({}, "A test run has not restarted all of stack shop"),
        ({"is_complete": True, "stopped_after": "2027"}, ""),
    ],
)
def test_a_checkpoint_without_its_process_is_announced(fields, warning):
    assert not freshness.unreturned_data_warning("shop")
    checkpoints.save("shop", checkpoints.SET_ASIDE, checkpoints.Checkpoint(version="", taken_by="A test run", **fields))
    assert freshness.unreturned_data_warning("shop").partition(".")[0] == warning
    with state.ownership("shop"):
        assert not freshness.unreturned_data_warning("shop")
