"""A marked secret in each place where users keep one is in no output of any command that needs no cluster."""

from __future__ import annotations

import ast
import json
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import click
import pytest

from sim.cli import commands
from sim.errors import RigError
from sim.result import Result, Rule, Severity, Step
from sim.support.settings.project import find_project
from sim.verify.sources import Sources
from sim.verify.steps import table as steps
from tests.unit.samples.planted_secrets import READABLE, Planted, leaked, texts_below
from tests.unit.samples.program import Program, ProgramResult
from tests.unit.samples.repositories import deployment, kustomization, made, write

_SOURCE = Path(__file__).parents[3] / "sim"
_STATIC = ("--no-server", "--report", "out/reports")
_CRASHES = Rule("crashes", Step.SURVIVES, Severity.ERROR, "The pod crashes")


@pytest.fixture(params=[1, 2])
def planted(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Planted:
    """Its project is the current folder. All that sim writes goes below ``out``, also a traceback."""
    request.getfixturevalue("sim")
    project = Planted(request.param)
    write(project.files)
    Path("out").mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(Path("out").resolve()))
    return project


def _output(*ran: ProgramResult) -> list[str]:
    return [*(result.stdout + result.stderr for result in ran), *texts_below(Path("out"))]


def _log_of(planted: Planted) -> str:
    """What a program that prints its settings logs."""
    return " ".join([*READABLE, *planted.secrets.values()])


def test_the_search_finds_every_planted_secret(planted: Planted) -> None:
    assert planted.places_of(leaked([_log_of(planted)])) == sorted(planted.secrets)
    assert len(planted.secrets) > 25


def test_none_is_in_the_output_of_the_static_commands(sim: Program, planted: Planted) -> None:
    ran = [
        sim("verify", "--only", "1,2", "--fix", "--all", *_STATIC, *planted.settings),
        sim("judge", "out/reports/latest", "--json"),
        sim("audit", "--no-server", "--all", "--sarif", "out/a.sarif", "--junit", "out/a.xml", *planted.settings),
        sim("audit", "--no-server", "--json", *planted.settings),
        sim("policy", "table", "plain"),
        sim("init", "plain", "--output", "out/topology.yaml"),
        sim("init", "chart", "--values", "production.yaml", "--output", "-"),
    ]
    assert [result.stderr for result in ran if result.returncode not in {0, 1}] == []
    assert planted.places_of(leaked(_output(*ran))) == []


def test_none_is_in_a_report_that_quotes_them_all(
    sim: Program, planted: Planted, monkeypatch: pytest.MonkeyPatch
) -> None:
    def quoting(context) -> Iterator[Result]:
        context.say(f"waiting: {_log_of(planted)}")
        context.note(_log_of(planted))
        yield _CRASHES.failed("Deployment web", _log_of(planted), *planted.secrets.values())
        raise ValueError(_log_of(planted))

    monkeypatch.setattr(steps, "STEPS", {**steps.STEPS, Step.SURVIVES: quoting})
    ran = sim("verify", "--only", "5", "--json", *_STATIC, *planted.settings)
    assert planted.places_of(leaked(_output(ran))) == []
    messages = [result["message"] for result in json.loads(ran.stdout)["results"]]
    assert " ".join([*READABLE, *["[redacted]"] * len(planted.secrets)]) in messages


def test_a_diff_hides_an_everyday_word_only_where_it_is_the_password(sim: Program) -> None:
    for name, word, more in (("old", "root", []), ("new", "admin", [{"name": "MAIL_PASSWORD", "value": "guest"}])):
        variables = [{"name": "DB_USER", "value": word}, {"name": "DB_PASSWORD", "value": word}, *more]
        write({f"{name}.yaml": deployment("web", env=variables, args=["--password", word])})
    (changed,) = json.loads(sim("diff", "old.yaml", "new.yaml", "--no-server", "--json").stdout)["objects"]
    assert {field["path"].partition("[main].")[2]: field["new"] for field in changed["fields"]} == {
        "args[1]": "[redacted]",
        "env[DB_USER].value": "admin",
        "env[DB_PASSWORD].value": "[redacted]",
        "env[MAIL_PASSWORD]": {"name": "MAIL_PASSWORD", "value": "[redacted]"},
    }


def test_a_diff_ignores_the_only_annotation_of_an_export(sim: Program) -> None:
    applied = "kubectl.kubernetes.io/last-applied-configuration"
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"}}
    for name, notes in (("exported", {applied: "zqunread"}), ("owned", {applied: "zqunread", "owner": "ada"})):
        write({f"{name}.json": json.dumps(secret | {"metadata": {"name": "db", "annotations": notes}})})
    write({"written.json": json.dumps(secret)})
    assert sim("diff", "exported.json", "written.json", "--no-server").stdout.startswith("0 changed")
    assert 'annotations: {"owner": "ada"} (removed)' in sim("diff", "owned.json", "written.json", "--no-server").stdout


@pytest.mark.parametrize("form", [(), ("--json",)], ids=["text", "json"])
def test_none_is_in_a_diff_of_their_rotation(sim: Program, planted: Planted, form: tuple[str, ...]) -> None:
    rotated = Planted(seed=99)
    new_files = {f"new/{name}": text.replace("release-2031", "release-2032") for name, text in rotated.files.items()}
    write(new_files)
    settings = rotated.files["sim.toml"].replace(".live", ".next")
    for name in ("plain", "overlay", "chart", "production.yaml"):
        settings = settings.replace(f'"{name}"', f'"new/{name}"')
    write({"sim.toml": planted.files["sim.toml"] + settings})
    ran = sim("diff", "live", "next", "--no-server", *form)
    assert ran.returncode == 0, ran.stderr
    assert planted.places_of(leaked([ran.stdout])) + rotated.places_of(leaked([ran.stdout])) == []
    for readable in ("env[SMTPPASS].value", "release-2031", "release-2032", "web:[redacted]@books-db.example.org"):
        assert readable in ran.stdout


@click.command()
@click.argument("way")
@click.argument("text")
def _new_command(way: str, text: str) -> None:
    """Reads the manifests, and knows nothing of the gate."""
    Sources().with_arguments([], find_project()).read()
    if way == "echo":
        click.echo(text)
    elif way == "bytes":
        click.echo(text.encode())
    elif way == "stderr":
        sys.stderr.write(text)
    else:
        raise {"error": RigError, "usage": click.UsageError, "defect": KeyError}[way](text)


@pytest.mark.parametrize("way", ["echo", "bytes", "stderr", "error", "usage", "defect"])
def test_a_new_command_cannot_print_one(
    sim: Program, planted: Planted, monkeypatch: pytest.MonkeyPatch, way: str
) -> None:
    monkeypatch.setitem(commands.COMMANDS, "new", (__name__, "_new_command", ""))
    del planted.secrets["--set"], planted.secrets["a second --set"]  # it has no such option
    ran = sim("new", way, _log_of(planted))
    assert planted.places_of(leaked(_output(ran))) == []
    assert " ".join(READABLE) in ran.stdout + ran.stderr


_BROKEN = {
    "an alias in a Secret": {"k8s/a.yaml": made("v1", "Secret", "a") + "stringData:\n  any: *zqbroken-1\n"},
    "a tag in a variable": {
        "k8s/a.yaml": deployment("web", env=[{"name": "SMTPPASS", "value": "HERE"}]).replace("HERE", "!zqbroken-1")
    },
    "Windows-1252": {"k8s/a.yaml": made("v1", "Secret", "a") + "stringData:\n  any: zqbroken-é\n"},
    "a repeated literal": {
        "k8s/kustomization.yaml": kustomization(secretGenerator=[{"name": "a", "literals": ["A=1", "zqbroken-1"]}])
    },
    "an env file in Windows-1252": {
        "k8s/kustomization.yaml": kustomization(secretGenerator=[{"name": "a", "envs": ["a.env"]}]),
        "k8s/a.env": "ANY=zqbroken-é\n",
    },
    "a remote base": {"k8s/kustomization.yaml": kustomization("https://zqbroken-1@git.example.invalid/base.git")},
    "a chart's values": {
        "k8s/Chart.yaml": "apiVersion: v2\nname: a\nversion: 0.1.0\n",
        "k8s/values.yaml": "keystorePassphrase: *zqbroken-1\n",
    },
    "a chart that quotes a value": {
        "k8s/Chart.yaml": "apiVersion: v2\nname: a\nversion: 0.1.0\n",
        "k8s/values.yaml": "auth: {password: zqbroken-1}\n",
        "k8s/templates/a.yaml": '{{ fail (printf "%s is too short" .Values.auth.password) }}',
    },
}


@pytest.mark.parametrize("files", _BROKEN.values(), ids=_BROKEN)
def test_none_is_in_the_error_about_a_broken_file(sim: Program, files: dict[str, str]) -> None:
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_bytes(text.encode("cp1252"))
    ran = [
        sim("verify", "k8s", "--only", "1", *_STATIC),
        sim("audit", "k8s", "--no-server", "--json"),
        sim("diff", "k8s", "k8s", "--no-server"),
        sim("policy", "table", "k8s"),
    ]
    assert leaked(_output(*ran)) == set()
    assert "122 113" not in "".join(_output(*ran)), "nor as the numbers of its bytes"
    assert "k8s/" in ran[0].stdout, "it still says which file is broken"
    assert 0 not in [result.returncode for result in ran]


_WRITE_NO_REPORT = {
    "cli/audit.py": "the documented manifests, to read them again",
    "cli/grouped_help.py": "click's formatter, not a file",
    "cli/images.py": "the lock file of the images",
    "cli/manifests/snapshot.py": "the manifests of a snapshot, to deploy them",
    "cli/performance/load.py": "percentiles",
    "report/folders.py": "the name of the latest run",
    "documented/report/merged.py": "a copy of the topology",
    "documented/report/histograms.py": "percentiles",
    "documented/run/execution.py": "a copy of the topology",
    "verify/deployment/helm/process.py": "what Helm applies, in a private temporary folder",
    "verify/deployment/reuse.py": "the private state of a kept cluster",
    "verify/fixes/fix.py": "a patch, which must apply and so leaves lines with secrets out",
    "verify/fixes/tree.py": "a temporary copy of the manifests",
    "verify/observers/storage/sqlite_copies.py": "a temporary copy of a database",
    "verify/saved/writing.py": "a copy of the topology",
    "verify/scratch.py": "temporary manifests",
}


def test_a_new_report_cannot_be_written_past_the_gate() -> None:
    """Use ``write_gated``, or say here why the file is no report."""
    writing = set()
    for package in ("cli", "report", "documented/report", "documented/run", "verify"):
        assert (_SOURCE / package).is_dir()
        for file in (_SOURCE / package).rglob("*.py"):
            source = file.read_text(encoding="utf-8")
            nodes = ast.walk(ast.parse(source)) if ".write_" in source else ()
            if any(isinstance(node, ast.Attribute) and node.attr in {"write_text", "write_bytes"} for node in nodes):
                writing.add(str(file.relative_to(_SOURCE)))
    assert writing - _WRITE_NO_REPORT.keys() == set()
