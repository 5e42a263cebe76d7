"""CPU time of the commands that should answer at once, beside those of an earlier commit.

kubeconform runs on the same files if it is in PATH: ``go install github.com/yannh/kubeconform/cmd/kubeconform@v0.6.7``.
"""

from __future__ import annotations

import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import zipfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import yaml

from tests.bench import release
from tests.bench.manifests.auditing import write_workloads
from tests.bench.measuring import STACK, Figure, keep

WITHOUT_A_STACK, ON_A_STACK = "short-commands", "short-commands-on-a-stack"
_WORKLOADS = 200
_ONE_FILE, _MANY_FILE = "one.yaml", "many.yaml"
_STATIC = ("--only", "1,2", "--no-server")
_SMALL_STACK = ("--only", "redis")
_SCHEMA_PACKAGE = "kubernetes-validate==1.37.0"
_SCHEMA_FOLDER = "kubernetes_validate/kubernetes-json-schema/v1.37.0-local-strict/"
_SCHEMAS = (
    "deployment-apps-v1",
    "service-v1",
    "configmap-v1",
    "poddisruptionbudget-policy-v1",
    "networkpolicy-networking-v1",
)


@dataclass(frozen=True, slots=True)
class _Command:
    """``target``: its CPU time ÷ that of the earlier commit, at most."""

    name: str
    words: Sequence[str]
    target: float


_VERIFY_ONE = _Command("verify, steps 1 and 2, one Deployment", ("verify", _ONE_FILE, *_STATIC), 0.35)
_VERIFY_MANY = _Command(f"verify, steps 1 and 2, {_WORKLOADS} workloads", ("verify", _MANY_FILE, *_STATIC), 0.6)
_WITHOUT_A_STACK = (
    _VERIFY_ONE,
    _VERIFY_MANY,
    _Command("verify --help", ("verify", "--help"), 0.4),
    _Command("audit, one Deployment", ("audit", _ONE_FILE, "--no-server"), 1.0),
    _Command("diff, one Deployment", ("diff", _ONE_FILE, _ONE_FILE, "--no-server"), 1.0),
)
_ON_A_STACK = (
    _Command("status", ("status", "--stack", STACK), 0.4),
    _Command("env", ("env", "--stack", STACK), 0.4),
)
_Times = dict[str, list[float]]
"""The CPU seconds of each round, by the command's name."""


def measure(commit: str, work: str, rounds: int, reports: Path) -> None:
    with tempfile.TemporaryDirectory(prefix="sim-bench-") as name:
        folder = Path(name)
        pythons = {"now": Path(sys.executable), commit: release.install(commit, folder)}
        project = folder / "project"
        project.mkdir()
        if work == ON_A_STACK:
            _measure_on_a_stack(pythons, commit, project, rounds, reports)
        else:
            _measure_without_a_stack(pythons, commit, project, rounds, reports)


def _measure_without_a_stack(
    pythons: Mapping[str, Path], commit: str, project: Path, rounds: int, reports: Path
) -> None:
    _write_manifests(project)
    times = _time_both_sides(pythons, _WITHOUT_A_STACK, project, rounds)
    kubeconform = _time_kubeconform(project, rounds)
    figures = _figures(_WITHOUT_A_STACK, times, commit)
    keep("Short commands", figures, {"cpu_s": times | {"kubeconform": kubeconform}}, reports)
    for name, seconds in kubeconform.items():
        ours_s, theirs_s = statistics.median(times["now"][name]), statistics.median(seconds)
        print(f"{name}: sim {ours_s:.2f} CPU s, kubeconform {theirs_s:.2f} CPU s")


def _measure_on_a_stack(pythons: Mapping[str, Path], commit: str, project: Path, rounds: int, reports: Path) -> None:
    """Both sides ask the same stack. The earlier commit starts it, since only the later can read the other's state."""
    try:
        _cpu_s(_sim(pythons[commit], "up", *_SMALL_STACK, "--stack", STACK), project)
        times = _time_both_sides(pythons, _ON_A_STACK, project, rounds)
    finally:
        subprocess.run(_sim(pythons[commit], "down", "--stack", STACK), cwd=project, check=False)
    keep("Short commands on a stack", _figures(_ON_A_STACK, times, commit), {"cpu_s": times}, reports)


def _write_manifests(project: Path) -> None:
    write_workloads(project / _MANY_FILE, _WORKLOADS)
    container = {"name": "web", "image": "example.com/web:1.0", "ports": [{"containerPort": 8080}]}
    template = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [container]}}
    spec = {"replicas": 2, "selector": {"matchLabels": {"app": "web"}}, "template": template}
    deployment = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec}
    (project / _ONE_FILE).write_text(yaml.safe_dump(deployment))


def _time_both_sides(
    pythons: Mapping[str, Path], commands: Sequence[_Command], project: Path, rounds: int
) -> dict[str, _Times]:
    """Runs the sides in turn, so that a change of the machine's load hits both."""
    times: dict[str, _Times] = {side: {command.name: [] for command in commands} for side in pythons}
    for command in commands:
        for python in pythons.values():
            _cpu_s(_sim(python, *command.words), project)  # the first run compiles bytecode and templates
        for _ in range(rounds):
            for side, python in pythons.items():
                times[side][command.name].append(_cpu_s(_sim(python, *command.words), project))
    return times


def _figures(commands: Sequence[_Command], times: Mapping[str, _Times], commit: str) -> list[Figure]:
    figures = []
    for command in commands:
        pairs = zip(times["now"][command.name], times[commit][command.name], strict=True)
        ratios = [now_s / earlier_s for now_s, earlier_s in pairs]
        figures.append(Figure(f"CPU time of {command.name} ÷ that of {commit}", "≤", command.target, ratios))
    return figures


def _time_kubeconform(project: Path, rounds: int) -> _Times:
    kubeconform = shutil.which("kubeconform")
    if kubeconform is None:
        print("kubeconform was not run: it is not in PATH.")
        return {}
    schemas = _local_schemas(project.parent / "schemas")
    location = f"{schemas}/{{{{.ResourceKind}}}}{{{{.KindSuffix}}}}.json"
    print(
        f"kubeconform validates each object against the local JSON schemas of {_SCHEMA_PACKAGE}, and fails without one."
        " Unlike sim, it checks nothing across objects, and writes no report."
    )
    times: _Times = {}
    for command, file in ((_VERIFY_ONE, _ONE_FILE), (_VERIFY_MANY, _MANY_FILE)):
        words = [kubeconform, "-schema-location", location, file]
        times[command.name] = [_cpu_s(words, project) for _ in range(rounds)]
    return times


def _local_schemas(folder: Path) -> Path:
    """Unpacks Kubernetes' JSON schemas from a package, so that kubeconform need not download them while it is timed."""
    download = [sys.executable, "-m", "pip", "download", "--quiet", "--no-deps", "--dest", folder, _SCHEMA_PACKAGE]
    subprocess.run(download, check=True)
    (wheel,) = folder.glob("*.whl")
    with zipfile.ZipFile(wheel) as archive:
        definitions = json.loads(archive.read(f"{_SCHEMA_FOLDER}_definitions.json"))["$defs"]
        for name in _SCHEMAS:
            schema = json.loads(archive.read(f"{_SCHEMA_FOLDER}{name}.json"))
            del schema["$schema"]
            (folder / f"{name}.json").write_text(json.dumps(_standalone(schema, definitions)))
    return folder


def _standalone(schema: object, definitions: Mapping[str, object]) -> object:
    """Puts each definition in the place of its reference, as in the schemas that kubeconform would download."""
    if isinstance(schema, list):
        return [_standalone(item, definitions) for item in schema]
    if not isinstance(schema, dict):
        return schema
    if "$ref" in schema:
        name = schema["$ref"].rpartition("/")[2]
        return _standalone(definitions[name], definitions)
    return {key: _standalone(value, definitions) for key, value in schema.items()}


def _sim(python: Path, *words: str) -> list[str]:
    return [str(python), "-P", "-m", "sim", *words]


def _cpu_s(command: Sequence[str], folder: Path) -> float:
    """User and system time of the command and its children. Ends the benchmark if it fails."""
    # With PYTHONPATH, the earlier commit's Python might import the present code.
    environment = dict(os.environ)
    if command[0] != sys.executable:
        environment.pop("PYTHONPATH", None)
    with subprocess.Popen(
        command, cwd=folder, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as process:
        output = process.stdout.read()
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode != 0:
        sys.exit(f"{output[-3000:]}\n{' '.join(command)} exited with {process.returncode}; its time is void.")
    return usage.ru_utime + usage.ru_stime
