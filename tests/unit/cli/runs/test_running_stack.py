"""``--stack`` selects a running stack, and ``--keep`` is a flag. The spellings of release 0.7.0 mean the same."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest
from click.testing import CliRunner

from sim.cli.runs import run_request
from sim.cli.runs.run import run
from sim.documented.run.pipeline import RunRequest
from sim.errors import BadInput
from sim.stacks.saved import cluster_state, state

Requested = Callable[[str], RunRequest]


@pytest.fixture(autouse=True)
def _own_state(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.delenv("SIM_STACK", raising=False)
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def requested(monkeypatch: pytest.MonkeyPatch) -> Requested:
    """What ``sim run`` would run with these words, while the stack ``dev`` is up."""
    requests: list[RunRequest] = []
    monkeypatch.setattr(run_request, "_run", lambda request, **_: requests.append(request) or 0)
    monkeypatch.setattr(state, "remembered", lambda: ("dev",))

    def request_of(words: str) -> RunRequest:
        CliRunner().invoke(run, words.split(), catch_exceptions=False)
        return requests.pop()

    return request_of


@pytest.mark.parametrize("words", ["--stack dev", "--reuse --stack dev", "--reuse"])
def test_a_run_uses_the_running_stack_and_repeats_it_by_name(requested: Requested, words: str) -> None:
    request = requested(words)
    assert (request.backend, request.reuse, request.stack) == ("docker", True, "dev")
    assert request.to_repeat == ("--stack", "dev")


def test_without_the_option_a_run_starts_its_own_stack(requested: Requested, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SIM_STACK", "dev")
    assert not requested("conformance").reuse


def test_the_name_of_a_cluster_needs_no_backend(requested: Requested) -> None:
    cluster_state.saved_file("k8s").parent.mkdir(parents=True)
    cluster_state.saved_file("k8s").touch()
    assert requested("--stack k8s").backend == "kubernetes"
    assert requested("--stack dev").backend == "docker"


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["--stack", "gone"], r"(?s)No stack 'gone'.*sim up --stack gone"),
        (["--stack", ""], "--stack is empty"),
        (["--on", "dev"], "Try: --stack dev"),
        (["--stack", "dev", "--jobs", "2"], "omit --jobs or --stack"),
        (["--stack", "dev", "--keep-on-failure"], "omit --keep-on-failure"),
        (["--stack", "dev", "--compose", "shop"], "omit --stack"),
    ],
)
def test_a_wrong_selection_is_explained_in_the_words_of_the_help(words: list[str], message: str) -> None:
    with pytest.raises(BadInput, match=message):
        CliRunner().invoke(run, words, catch_exceptions=False)


@pytest.mark.parametrize(
    ("words", "policy"),
    [
        ("edge", "never"),
        ("--keep edge", "always"),
        ("edge --keep", "always"),
        ("--keep --seed 1 edge", "always"),
        ("--keep-on-failure edge", "on-failure"),
        ("--keep always edge", "always"),
        ("--keep on-failure edge", "on-failure"),
        ("--keep=never edge", "never"),
    ],
)
def test_keep_is_a_flag_that_takes_no_pattern_for_its_value(requested: Requested, words: str, policy: str) -> None:
    request = requested(words)
    assert (request.keep.policy, request.named) == (policy, {"edge"})
