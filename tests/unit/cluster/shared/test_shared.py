"""``--context`` without a cluster: its options, the Role, and what stops a drill. The rest is in tests/docker."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml
from click.testing import CliRunner

from sim.cli.app import cli
from sim.cluster.operators.kinds import is_defined_by_sim
from sim.cluster.probing.killing import kill
from sim.cluster.resources import DEPLOYMENTS, NODES, STATEFUL_SETS
from sim.cluster.shared.consent import Consent
from sim.cluster.shared.lease import is_within
from sim.documented.kubernetes.shared.credentials import filled_in
from sim.errors import BadInput, RigError
from sim.verify.observers.safeguards import error_rate_exceeded, split_into_batches

_VERIFY = ("verify", str(Path(__file__).parents[3] / "docker/verify/verify_shop.yaml"), "--no-topology")
_KUBECONFIG = """
current-context: production
contexts: [{name: production, context: {cluster: production, user: nobody}}]
clusters: [{name: production, cluster: {server: "https://127.0.0.1:9"}}]
"""


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ((*_VERIFY, "--context", ""), "never uses the current one"),
        ((*_VERIFY, "--dry-run"), "requires --context"),
        ((*_VERIFY, "--context", "x", "--keep"), "--keep does not work with --context"),
        ((*_VERIFY, "--context", "x", "--image", "web=web:2"), "sim deploys nothing"),
        ((*_VERIFY, "--context", "x", "--only", "1"), "do not use your cluster"),
        ((*_VERIFY, "--workers", "2"), "needs a Service"),
        (("run", "--context", "x", "--reuse"), "--reuse does not work with --context"),
        (("run", "--disposable", "shop"), "requires --context"),
        ((*_VERIFY, "--disposable", "shop"), "requires --context"),
        (("run", "--time-limit", "5"), "requires --context"),
    ],
)
def test_options_that_make_no_sense_are_refused(arguments: tuple[str, ...], message: str) -> None:
    error = CliRunner().invoke(cli, arguments).exception
    assert isinstance(error, BadInput)
    assert message in error.what


@pytest.mark.parametrize("text", [_KUBECONFIG, "{ not YAML", ""])
def test_an_unknown_context_is_bad_input_and_the_current_one_is_not_tried(
    text: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "config").write_text(text)
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "config"))
    error = CliRunner().invoke(cli, [*_VERIFY, "--context", "staging"]).exception
    assert isinstance(error, BadInput)
    assert "The context 'staging'" in error.what


def _granted(*options: str) -> dict[str, set[tuple[str, str]]]:
    roles = yaml.safe_load_all(CliRunner().invoke(cli, [*_VERIFY, "--print-role", *options]).stdout)
    return {
        role["kind"]: {(verb, name) for rule in role["rules"] for verb in rule["verbs"] for name in rule["resources"]}
        for role in roles
    }


def test_the_role_has_only_what_the_chosen_steps_need() -> None:
    starts, every = _granted("--only", "starts"), _granted()
    assert starts.keys() == {"Role"}
    assert every["Role"] - starts["Role"] >= {("delete", "pods"), ("get", "secrets"), ("patch", "deployments")}
    assert ("patch", "nodes") in every["ClusterRole"]
    assert not {("patch", "namespaces"), ("list", "secrets")} & every["Role"]


@pytest.mark.parametrize(("failed", "words"), [(5, ""), (6, "6 of the last 10"), (None, "no longer sees")])
def test_drills_stop_above_the_error_limit_and_without_measurements(failed: int | None, words: str) -> None:
    answers = [] if failed is None else [("web", number >= failed) for number in range(10)]
    error = error_rate_exceeded(answers, 50.0)
    assert (words in error.what) if error else not words
    assert bool(error) == bool(words)


def test_a_quarter_of_the_workloads_is_hit_at_once() -> None:
    workloads: Any = list(range(5))
    assert split_into_batches(workloads, 8, lambda _: ()) == [[0, 1], [2, 3], [4]]
    assert split_into_batches(workloads[:2], 2, lambda _: ()) == [[0], [1]]
    assert split_into_batches(workloads, 8, lambda each: ["one PDB"] * (each < 2)) == [[0, 2], [1, 3], [4]]


@pytest.mark.parametrize("field", ["hostPID", "shareProcessNamespace"])
def test_a_container_whose_first_process_is_not_its_own_is_not_killed(field: str) -> None:
    no_api: Any = None
    with pytest.raises(RigError, match="shares its processes"):
        kill(no_api, {"metadata": {"name": "agent"}, "spec": {field: True}}, "main", "python")


@pytest.mark.parametrize(("manager", "stands_in"), [("sim", True), ("helm", False)])
def test_a_stand_in_operator_yields_once_another_has_written_its_definition(manager: str, stands_in: bool) -> None:
    writers = [
        {"manager": manager, "fieldsV1": {"f:spec": {"f:versions": {}}}},
        {"manager": "kube-apiserver", "fieldsV1": {"f:status": {}}},
    ]
    assert is_defined_by_sim({"metadata": {"managedFields": writers}}) is stands_in


def test_a_password_is_read_back_from_the_file_that_a_template_made_of_it() -> None:
    templates = {"sim.conf": "port 6379\nuser {{ .USER }} on >{{.PASSWORD}} ~*\n", "other": "{{ .A | upper }}"}
    made = {"sim.conf": "port 6379\nuser shop on >a+b ~*\n", "other": "X"}

    assert filled_in(templates, made) == {"USER": "shop", "PASSWORD": "a+b"}
    assert filled_in(templates, {"sim.conf": "changed by hand"}) == {}


@pytest.mark.parametrize(
    ("path", "is_ours"),
    [
        (DEPLOYMENTS.path("shop", "web"), True),
        (STATEFUL_SETS.path("shop", "db.v2"), True),
        (NODES.path("", "drill-1"), True),
        (NODES.path("", "other"), False),
        (DEPLOYMENTS.path("bank", "web"), False),
        (DEPLOYMENTS.path("bank", "web") + "?note=/namespaces/shop/", False),
        (DEPLOYMENTS.path("shop", "../../bank/deployments/web"), False),
        ("/api/v1/namespaces/shop/secrets/db", False),
    ],
)
def test_an_undo_that_a_dead_drill_left_is_applied_only_where_drills_are_allowed(path: str, is_ours: bool) -> None:
    consent = Consent("staging", "https://127.0.0.1:9", {"shop": "uid"}, {}, {}, ("drill-1",))
    assert is_within(path, consent) is is_ours
