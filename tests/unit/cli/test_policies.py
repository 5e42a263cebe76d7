"""Network policies given with ``--policies``, enforced and judged on the in-memory platform."""

from __future__ import annotations

import signal
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import yaml

from sim.cli import app

Program = Callable[..., int]
_SCENARIO = "isolation/cache-edges"


@pytest.fixture
def sim(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Program]:
    """Runs the program in an empty folder and returns its exit code."""
    monkeypatch.chdir(tmp_path)
    before = signal.getsignal(signal.SIGTERM)

    def run(*arguments: str) -> int:
        monkeypatch.setattr(sys, "argv", ["sim", *arguments])
        with pytest.raises(SystemExit) as ended:
            app.main()
        assert isinstance(ended.value.code, int)
        return ended.value.code

    yield run
    signal.signal(signal.SIGTERM, before)


def test_rendered_policies_pass_when_given_back_with_policies_option(sim: Program) -> None:
    assert sim("render", "policies", "mine") == 0
    assert sim("run", "--runtime", "fake", "--policies", "mine", _SCENARIO) == 0


def test_policy_that_allows_more_than_the_document_fails(sim: Program) -> None:
    """Here every pod of the main namespace may connect to Redis."""
    assert sim("render", "policies", "mine") == 0
    file = Path("mine/e-commerce-dev.yaml")
    documents = list(yaml.safe_load_all(file.read_text()))
    for document in documents:
        if document["metadata"]["name"].startswith("allow-cache-users"):
            document["spec"]["podSelector"] = {}
            for way, peers in (("ingress", "from"), ("egress", "to")):
                for rule in document["spec"].get(way, ()):
                    rule[peers] = [{"podSelector": {}}]
    file.write_text(yaml.safe_dump_all(documents))
    assert sim("run", "--runtime", "fake", "--policies", "mine", _SCENARIO) == 1


def test_run_without_policies_is_unknown(sim: Program) -> None:
    assert sim("run", "--runtime", "fake", "--no-policies", _SCENARIO) == 3


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("--policies", "mine", "--no-policies"), "omit one of them"),
        (("--policies", "nowhere"), "nowhere"),
        (("--policies", "empty"), "empty"),
        (("--policies", "wrong"), "spec.policyTypes"),
    ],
)
def test_missing_empty_or_invalid_policies_are_bad_input(
    sim: Program, capsys: pytest.CaptureFixture[str], arguments: tuple[str, ...], message: str
) -> None:
    Path("empty").mkdir()
    Path("wrong").mkdir()
    wrong = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "a"}}
    Path("wrong/a.yaml").write_text(yaml.safe_dump({**wrong, "spec": {"podSelector": {}, "policyTypes": ["Both"]}}))
    assert sim("run", "--runtime", "fake", *arguments, _SCENARIO) == 2
    assert message in capsys.readouterr().err


_SHUT = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "spec": {"podSelector": {}}}


@pytest.mark.parametrize(
    ("namespace", "labels", "why"),
    [
        ("default", {}, "shut is of namespace default; the stack's are "),
        ("e-commerce-dev", {"app": "redis2"}, "e-commerce-dev/shut selects app=redis2, which no pod there has"),
    ],
)
def test_policies_that_select_no_pod_are_refused(
    sim: Program, capsys: pytest.CaptureFixture[str], namespace: str, labels: dict[str, str], why: str
) -> None:
    """Everything would be open, although policies seem to be enforced."""
    metadata = {"name": "shut", "namespace": namespace}
    manifest = {**_SHUT, "metadata": metadata, "spec": {"podSelector": {"matchLabels": labels}}}
    Path("a.yaml").write_text(yaml.safe_dump(manifest))
    assert sim("run", "--runtime", "fake", "--policies", "a.yaml", _SCENARIO) == 2
    assert f"No policy selects a pod of this stack: {why}" in capsys.readouterr().err


def test_ignored_or_ineffective_policies_are_reported_and_the_run_continues(
    sim: Program, capsys: pytest.CaptureFixture[str]
) -> None:
    shut = {**_SHUT, "metadata": {"name": "shut", "namespace": "e-commerce-dev"}}
    shut["spec"] = {"podSelector": {}, "policyTypes": ["Egress"]}
    idle = {**_SHUT, "metadata": {"name": "idle", "namespace": "elsewhere"}}
    other = {"apiVersion": "cilium.io/v2", "kind": "CiliumNetworkPolicy", "metadata": {"name": "c"}}
    Path("a.yaml").write_text(yaml.safe_dump_all([shut, idle, other]))
    assert sim("run", "--runtime", "fake", "--policies", "a.yaml", _SCENARIO) != 2
    message = capsys.readouterr().err
    assert "a.yaml: not evaluated, although they also control traffic: 1 CiliumNetworkPolicy" in message
    assert "these select no pod of this platform: elsewhere/idle" in message
    assert "cannot reach a DNS server (port 53)" in message
