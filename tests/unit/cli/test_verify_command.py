"""``sim verify`` as users meet it: exit codes, the report's files, ``--against``, accepted findings and secrets."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from unittest.mock import Mock
from xml.etree import ElementTree as ET

import pytest
from click.testing import CliRunner, Result

from sim.cli.verify.command import verify_manifests
from sim.errors import BadInput, RigError
from sim.not_checked import NotChecked
from sim.result import Rule, Severity, Step
from sim.support.redaction import GATE
from sim.support.wording import Milestone
from sim.verdict import Status
from sim.verify.checks.starts.service_ports import DEAD_PORT
from sim.verify.checks.survives.data.durability import WRITES_LOST
from sim.verify.context import Verification
from sim.verify.report.summary import step_lines
from sim.verify.saved.folder import judge_folder
from sim.verify.steps import accepted
from sim.verify.steps import table as steps
from tests.unit.samples.verifications.verify_sample import SHOP, changed, written

_WRONG_PORT = changed("targetPort: http", "targetPort: web")
_LOST = Rule("rows-lost", Step.SURVIVES, Severity.CRITICAL, "Rows are lost", "Keep them.")
_LATEST = Path("reports/verify/latest")


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")


@pytest.fixture
def step_five(monkeypatch: pytest.MonkeyPatch) -> Callable[[Any], None]:
    """Puts a function in the place of a step that needs a cluster."""
    return lambda step: monkeypatch.setattr(steps, "STEPS", {**steps.STEPS, Step.SURVIVES: step})


def _verify(text: str, *more: str, only: str = "1") -> Result:
    written(Path("k8s"), text)
    return CliRunner().invoke(
        verify_manifests, ["k8s", "--no-topology", "--no-server", "--only", only, *more], standalone_mode=False
    )


def _document() -> Any:
    return json.loads((_LATEST / "verify.json").read_text(encoding="utf-8"))


def _junit_counts() -> tuple[str | None, str | None]:
    root = ET.parse(_LATEST / "junit.xml").getroot()  # noqa: S314 - our own file
    return root.get("failures"), root.get("errors")


def test_warnings_pass_unless_strict() -> None:
    ran = _verify(SHOP)
    assert (ran.return_value, _junit_counts()) == (0, ("0", "0"))
    assert "2 not checked" in ran.stdout
    assert "Not checked" in _verify(SHOP, "--all").stdout
    assert _verify(SHOP, "--strict").return_value == 1


def test_a_finding_has_its_line_and_its_mend_in_every_format() -> None:
    ran = _verify(_WRONG_PORT, "--sarif", "out.sarif")
    line = _WRONG_PORT.count("\n")
    assert (ran.return_value, _junit_counts()) == (1, ("1", "0"))
    assert ran.stdout.startswith("ERROR  ")
    assert max(map(len, ran.stdout.splitlines())) <= 80
    assert ran.stdout.endswith("Next: the same command with --fix\n")
    for text in (ran.stdout, *((_LATEST / name).read_text() for name in ("index.html", "junit.xml", "summary.md"))):
        assert f"k8s/shop.yaml:{line}" in text
        assert "Fix" in text
    first = json.loads(Path("out.sarif").read_text())["runs"][0]["results"][0]
    assert (first["level"], first["locations"][0]["physicalLocation"]["region"]) == ("error", {"startLine": line})


def test_json_is_all_that_is_printed() -> None:
    assert json.loads(_verify(_WRONG_PORT, "--json").stdout)["verdict"] == "FAIL"


def test_findings_are_told_once_and_before_an_api_server_is_waited_for(monkeypatch: pytest.MonkeyPatch) -> None:
    def ask(context: Verification, *_: object, **__: object) -> None:
        context.say(Milestone("starting the API server"))
        raise RigError("No engine.")

    monkeypatch.setattr(accepted, "_ask", ask)
    ran = _verify(_WRONG_PORT, "--server", "--json")
    assert ran.stderr.count("ERROR  A Service targets a port") == 1
    assert ran.stderr.index("ERROR  A Service targets a port") < ran.stderr.index("starting the API server")
    assert json.loads(ran.stdout)["causes"][0]["severity"] == "error"


def test_a_cause_is_accepted_with_its_consequences(step_five: Callable[[Any], None]) -> None:
    service = next(each for each in json.loads(_verify(_WRONG_PORT, "--json").stdout)["causes"])
    step_five(lambda _: [DEAD_PORT.failed(service["subjects"][0], "Port 80 leads to port web.")])
    Path("sim-accepted.yaml").write_text("- {rule: service-port-unknown, reason: a sidecar}\n")
    assert _verify(_WRONG_PORT, only="1,5").return_value == 1
    no_cluster = "- {rule: not-verified, reason: this test starts no workload}"
    Path("sim-accepted.yaml").write_text(f"- {{cause: {service['key']}, reason: a sidecar}}\n{no_cluster}")
    ran = _verify(_WRONG_PORT, only="1,5")
    assert (ran.return_value, "ERROR" in ran.stderr) == (0, False)
    failures = [each for each in _document()["results"] if each["status"] == "FAIL"]
    assert [each["cause"] for each in failures if each["accepted"]] == [service["key"]] * 2
    assert judge_folder(_LATEST).status is Status.PASS


def test_a_broken_file_is_a_finding_and_the_rest_is_verified() -> None:
    written(Path("k8s")).joinpath("broken.yaml").write_text("kind: Service\nspec: [\n")
    ran = _verify(_WRONG_PORT)
    assert ran.return_value == 1
    assert ran.stdout.endswith("Next: sim verify k8s --steps 1 --no-topology --no-server --fix\n")
    errors = [
        each["file"] for each in _document()["results"] if (each["status"], each["severity"]) == ("FAIL", "error")
    ]
    assert errors == ["k8s/broken.yaml", "k8s/shop.yaml"]


@pytest.mark.parametrize(
    ("more", "said"),
    [
        (("--only", "survive"), "did you mean 'survives'"),
        (("--drills", "rollout"), "step 5, which is skipped"),
        (("--only", "5", "--drills", "rolout"), "did you mean 'rollout'"),
        (("--skip", "1"), "No step is left"),
        (("--env", "production"), "contradicts"),
        (("--against", "no-such-thing"), "neither a path nor a Git revision"),
        (("--junit", "absent/junit.xml"), "folder does not exist"),
    ],
)
def test_bad_input_is_refused_before_anything_is_written(more: tuple[str, ...], said: str) -> None:
    error = _verify(SHOP, *more).exception
    assert isinstance(error, BadInput)
    assert said in str(error)
    assert not Path("reports").exists()


def test_against_a_revision_only_changes_count() -> None:
    written(Path("k8s"), _WRONG_PORT)
    for arguments in (
        ["init"],
        ["add", "."],
        ["-c", "user.name=t", "-c", "user.email=t@example.test", "commit", "-m", "old"],
    ):
        subprocess.run(["git", *arguments], check=True, capture_output=True)
    assert (_verify(f"# moves every line\n{_WRONG_PORT}", "--against", "HEAD").return_value, _junit_counts()) == (
        0,
        ("0", "0"),
    )
    assert _verify(changed("key: orders, name", "key: root, name"), "--against", "HEAD").return_value == 1
    changes = _document()["against"]
    assert [each["rule"] for each in changes["worse"]] == ["client-password-differs"]
    assert [(each["rule"], each["file"]) for each in changes["better"]] == [("service-port-unknown", "k8s/shop.yaml")]


def test_against_a_path_or_an_earlier_report() -> None:
    assert _verify(SHOP, "--against", str(written(Path("old"), _WRONG_PORT))).return_value == 0
    assert _verify(_WRONG_PORT, "--against", str(_LATEST)).return_value == 1
    assert _verify(_WRONG_PORT, "--against", str(_LATEST / "verify.json")).return_value == 0


def test_against_a_side_without_the_step_is_unknown(step_five: Callable[[Any], None]) -> None:
    _verify(SHOP)
    step_five(lambda _: [_LOST.failed("StatefulSet books/orders-db", "3 rows")])
    assert _verify(SHOP, "--against", str(_LATEST), only="5").return_value == 3


def test_what_cannot_be_read_is_no_progress() -> None:
    old = written(Path("old"), _WRONG_PORT)
    assert _verify("kind: Service\nspec: [\n", "--against", str(old)).return_value == 1
    assert _document()["against"]["better"] == []


def test_an_accepted_finding_passes_until_its_day() -> None:
    entry = "- {rule: service-port-unknown, subject: 'Service books/*', reason: a sidecar adds the port, until: %s}\n"
    Path("sim-accepted.yaml").write_text(entry % "2999-01-01" + "- {rule: client-password-differs, reason: once}\n")
    assert _verify(_WRONG_PORT).return_value == 0
    assert "a sidecar adds the port" in (_LATEST / "index.html").read_text()
    assert "sim-accepted.yaml:2: no finding" in _document()["notes"][-1]
    Path("sim-accepted.yaml").write_text(entry % "2020-01-01")
    assert _verify(_WRONG_PORT).return_value == 1


@pytest.mark.parametrize(
    "text",
    [
        "- {rule: a}",
        "- {reason: b}",
        "- {rule: a, cause: a, reason: b}",
        "- {rule: a, reason: b, until: soon}",
        "rule: a",
        "- {rule: a, reason: b, x: 1}",
        "- [",
        "- a",
    ],
)
def test_a_wrong_file_of_accepted_findings_is_refused_with_its_line(text: str) -> None:
    Path("sim-accepted.yaml").write_text(text)
    error = _verify(SHOP).exception
    assert isinstance(error, BadInput)
    assert "sim-accepted.yaml:" in str(error)


@pytest.mark.parametrize("value", ["*canary-alias", "!canary-tag x"])
def test_no_secret_of_a_broken_file_is_quoted(value: str) -> None:
    ran = _verify(f"apiVersion: v1\nkind: Secret\nmetadata: {{name: a}}\nstringData:\n  any: {value}\n")
    assert ran.return_value == 1
    assert "canary" not in ran.stdout


def test_no_secret_reaches_any_file_and_text_stays_text(step_five: Callable[[Any], None]) -> None:
    """A password that is also a name is removed only where it stands as a password."""

    def leaking(context: Verification) -> Any:
        GATE.learn(["canary-generated"])
        (context.folder / "history.jsonl").write_text('{"log": "canary-root-7f3a"}\n')
        yield _LOST.failed(
            "Deployment books/web",
            "mysql says canary-orders-91be",
            "password=mysql canary-generated",
            "<b>@all</b>\x1b[2J",
        )

    step_five(leaking)
    ran = _verify(changed("canary-sessions-c402", "mysql"), only="5")
    assert "Rows are lost" in ran.stderr
    texts = [ran.stdout, ran.stderr, *(each.read_text() for each in _LATEST.iterdir())]
    assert not [text for text in texts if "canary" in text or "password=mysql" in text or "\x1b" in text]
    assert "mysql says [redacted]" in ran.stdout
    assert "<b>@all" not in (_LATEST / "index.html").read_text()


@pytest.mark.parametrize(
    "results",
    [[], [_LOST.unknown("a", "no writes")], [_LOST.unknown("a", "a stand-in", not_checked=NotChecked.NO_ACCESS)]],
)
def test_no_evidence_is_unknown(step_five: Callable[[Any], None], results: list[Any]) -> None:
    step_five(lambda _: results)
    assert _verify(SHOP, only="5").return_value == 3


@pytest.mark.parametrize("ending", [RigError("No cluster."), KeyboardInterrupt(), ZeroDivisionError()])
def test_a_step_that_ends_early_keeps_the_others_and_leaves_nothing(
    step_five: Callable[[Any], None], ending: BaseException
) -> None:
    left = []

    @contextmanager
    def cluster(_context: Verification) -> Iterator[None]:
        try:
            yield
        finally:
            left.append("removed")

    def broken(context: Verification) -> Any:
        context.once(cluster)
        raise ending

    step_five(broken)
    _verify(SHOP, only="1,5")
    document = _document()
    assert (document["verdict"], left, _junit_counts()) == ("UNKNOWN", ["removed"], ("0", "1"))
    assert document["steps"][0]["outcome"] == "warning"


def test_an_interrupted_step_keeps_what_it_had_found(step_five: Callable[[Any], None]) -> None:
    def interrupted(_context: Verification) -> Any:
        yield WRITES_LOST.failed("Deployment shop/db", "3 of 9 acknowledged rows were lost.")
        raise KeyboardInterrupt

    step_five(interrupted)
    _verify(SHOP, only="5")
    assert {each["message"] for each in _document()["results"]} == {
        "3 of 9 acknowledged rows were lost.",
        "Interrupted.",
    }


@pytest.mark.parametrize(
    ("options", "refusal"),
    [
        ("--deploy", "needs a cluster"),
        ("--context a --deploy --keep", "leaves nothing"),
        ("--context a --deploy --disposable shop", "only the namespaces that it creates"),
        ("--context a --reuse", "does not work with --context"),
        ("--context a --jobs 2", "each copy needs a cluster of its own"),
        ("--reuse --jobs 2", "does not work with --reuse"),
        ("--minutes 5 --shard 1/2", "--minutes does not work with --shard"),
        ("--minutes 5 --only 3 --skip 5", "--minutes limits the drills of step 5"),
        ("--minutes nan", "--minutes is not a number"),
        ("--shard 3/2", "there is no such shard"),
        ("--shard 1/2 --fix", "does not work with --fix"),
        ("--shard 1/2 --only 3 --skip 5", "step 5, which is skipped"),
        ("--storage-class fast", "is for --deploy"),
        ("--workload wbe", "no workload 'wbe'"),
    ],
)
def test_deploying_and_repeating_refuse_what_they_cannot_do(options: str, refusal: str) -> None:
    error = _verify(SHOP, *options.split(), only="5").exception
    assert isinstance(error, BadInput)
    assert refusal in error.what


def test_where_the_nodes_cannot_run_the_static_steps_do_and_kind_is_offered(monkeypatch: pytest.MonkeyPatch) -> None:
    why = "rootless"
    engine = Mock(**{"info.return_value": {"SecurityOptions": [f"name={why}"]}})
    for module in ("cluster.control_plane.prerequisites", "verify.deployment.cluster_source"):
        monkeypatch.setattr(f"sim.{module}.connect", lambda: engine)
    monkeypatch.setenv("DOCKER_HOST", "unix:///no-engine.sock")

    ran = _verify(SHOP, "--build", only="1,3,5")

    outcomes = {line.step.number: line.word for line in step_lines(judge_folder(_LATEST))}
    assert (ran.return_value, outcomes[3], outcomes[5]) == (3, "unknown", "unknown")
    assert outcomes[1] in {"pass", "warning"}
    assert why in ran.stdout
    assert "kind create cluster" in ran.stderr
    assert "\n  sim verify k8s --no-topology --context kind-sim --deploy\n" in ran.stderr


def test_a_repeat_command_has_no_secret_of_the_command_line() -> None:
    _verify(SHOP, "--set", "DB_PASSWORD=opens-nothing-51aa", "--set", "TAG=1.2")
    command = judge_folder(_LATEST).command.text
    assert ("opens-nothing" in command, "--set TAG=1.2" in command) == (False, True)
