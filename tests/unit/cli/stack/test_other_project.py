"""A stack is destroyed only if it is beyond doubt the one meant, and waiting data is announced by any command."""

from contextlib import ExitStack, nullcontext
from pathlib import Path
from unittest.mock import Mock

import pytest
from click.testing import CliRunner

from sim.cli import cluster
from sim.cli.stack.other_project import require_only_candidate, require_own_stack
from sim.cli.stack.reset import reset
from sim.cli.stack.stacks import down
from sim.cluster import own_cluster
from sim.engine import connection as engine
from sim.errors import BadInput
from sim.stacks.saved import checkpoints, cluster_state, freshness, state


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


def _cluster(name, *files):
    state.folder(name).mkdir(exist_ok=True)
    for file in ("cluster.json", *files):
        (state.folder(name) / file).touch()


@pytest.mark.parametrize("settings", ["", 'stack = "shop"'])
def test_beside_a_kept_cluster_the_stack_has_to_be_named(enter, monkeypatch, settings):
    enter("shop")
    Path("sim.toml").write_text(settings)
    _cluster("shop", "kept", "applied.json")
    _cluster("verify-1", "applied.json")
    require_only_candidate("sim down", "shop", is_named=False)  # that run is under way
    _cluster("verify-1", "kept")
    with pytest.raises(BadInput, match="could mean shop or verify-1"):
        require_only_candidate("sim down", "shop", is_named=False)
    require_only_candidate("sim down", "shop", is_named=True)
    monkeypatch.setenv("SIM_STACK", "shop")
    require_only_candidate("sim down", "shop", is_named=False)


@pytest.mark.parametrize(("project", "is_a_candidate"), [("blog", False), ("shop", True)])
def test_only_a_stack_of_this_project_is_another_candidate(enter, tmp_path, project, is_a_candidate):
    enter("shop")
    _cluster("other", "kept", "applied.json")
    cluster_state.mark_developed("other", tmp_path / project)
    with pytest.raises(BadInput, match="shop or other") if is_a_candidate else nullcontext():
        require_only_candidate("sim reset", "shop", is_named=False)


@pytest.mark.parametrize(("command", "words"), [(down, []), (down, ["--yes"]), (reset, ["--yes"])])
def test_a_bare_command_names_both_and_removes_nothing(enter, monkeypatch, command, words):
    enter("shop")
    monkeypatch.setattr(engine, "connect", Mock())
    for name in ("shop", "verify-1"):
        _cluster(name, "kept", "applied.json")
    done = CliRunner().invoke(command, words)
    assert isinstance(done.exception, BadInput)
    assert "shop or verify-1" in str(done.exception)


def test_a_bare_cluster_down_asks_for_a_developers_stack_only(enter, monkeypatch):
    removal = Mock()
    monkeypatch.setattr(cluster, "remove_stack", removal)
    _cluster("shop", "kept")
    assert CliRunner().invoke(cluster.down).exit_code == 0
    enter("shop")
    assert "is the stack that sim up has started" in str(CliRunner().invoke(cluster.down).exception)
    assert removal.call_count == 1


@pytest.mark.parametrize("is_developed", [True, False])
def test_reuse_removes_a_cluster_whose_run_was_killed_unless_it_is_a_developers(enter, monkeypatch, is_developed):
    removal = Mock()
    monkeypatch.setattr(own_cluster, "sweep", removal)
    _cluster("shop", "kept", "verified-for", "verifying")
    if is_developed:
        enter("shop")
    with ExitStack() as held:
        assert own_cluster._kept(Mock(), "", Mock(), held) is None
    assert removal.called is not is_developed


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
