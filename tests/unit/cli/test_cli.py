"""How the program ends: exit codes, one error message without a traceback, and no unnecessary imports."""

from __future__ import annotations

import json
import shlex
import signal
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from unittest.mock import Mock

import pytest
import yaml

from sim.cli.runs import listing
from sim.errors import RigError
from sim.topology.load import topology_text
from tests.unit.samples.program import Program


@pytest.mark.parametrize(
    "arguments",
    [
        ("nonsense",),
        ("up", "--no-such-option"),
        ("up", "--env", "moon"),
        ("up", "--stack", "UPPER"),
        ("up", "--stack", "-"),
        ("up", "--only", "nonsense"),
        ("up", "--only", ","),
        ("up", "--only", "nonsense", "--only", "redis"),
        ("up", "--with", "nonsense", "--with", "vault"),
        ("up", "--topology", "missing.yaml"),
        ("up", "--topology", "broken.yaml"),
        ("up", "--topology", "."),
        ("up", "--image", "auth-servce=registry.local/auth:1"),
        ("up", "--image", "auth-service"),
        ("up", "--image", "=registry.local/auth:1"),
        ("up", "--image", "auth-service=a:1", "--image", "auth-service=b:1"),
        ("up", "--only", "redis", "--image", "auth-service=registry.local/auth:1"),
        ("up", "--port", "gateway"),
        ("up", "--port", "gateway=70000"),
        ("up", "--port", "gatewai=8080"),
        ("up", "--port", "gateway:htp=8080"),
        ("up", "--only", "redis", "--port", "gateway=8080"),
        ("logs", "x", "--tail", "0"),
        ("logs", "x", "--level", "loud"),
        ("restart",),
        ("logs", "--trace", ""),
        ("list", "no-such-scenario"),
        ("run", "no-such-scenario"),
        ("run", "--stack", "t1", "conformance"),
        ("run", "--reuse", "--runtime", "fake", "conformance"),
        ("run", "--reuse", "--env", "staging", "conformance"),
        ("run", "--reuse", "--topology", "broken.yaml", "conformance"),
        ("run", "--compose", "shop", "--reuse", "conformance"),
        ("run", "--compose", "shop", "--runtime", "fake", "conformance"),
        ("run", "--compose", "shop", "--jobs", "2", "conformance"),
        ("run", "--compose", "shop", "--env", "staging", "conformance"),
        ("run", "--compose", "shop", "--keep", "always", "conformance"),
        ("run", "--runtime", "podman", "conformance"),
        ("run", "--reuse", "--image", "auth-service=a:1", "conformance"),
        ("run", "--image", "auth-service=a:1", "conformance/cache-*"),
        ("run", "--jobs", "0", "conformance"),
        ("run", "--jobs", "2", "--reuse", "conformance"),
        ("run", "--jobs", "2", "--keep", "on-failure", "failover", "throughput"),
        ("run", "--seed", "-1"),
        ("run", "--minutes", "0", "failover/game-day"),
        ("run", "--minutes", "2", "failover/broker-leader"),
        ("run", "--topology", "broken.yaml", "--runtime", "fake"),
        ("render", "nonsense", "x"),
        ("render", "compose"),
        ("render", "compose", "broken.yaml/x"),
        ("judge", "missing"),
        (),
    ],
    ids=" ".join,
)
def test_bad_input_exits_with_2_and_one_error_message(sim: Program, arguments: Sequence[str], tmp_path: Path) -> None:
    """The input is checked before a container engine is looked for; here there is none."""
    (tmp_path / "broken.yaml").write_text("schema: 1\nname: x\nname: y\n")
    done = sim(*arguments)
    assert done.returncode == 2, done.stderr
    assert done.stdout == ""
    assert "Traceback" not in done.stderr
    assert done.stderr.strip()
    assert sum(line.lower().startswith("error:") for line in done.stderr.splitlines()) <= 1
    assert {p.name for p in tmp_path.iterdir()} <= {"broken.yaml", "reports"}
    assert not list((tmp_path / "reports").glob("*")), "a run that never began leaves no folder"


def test_run_on_several_in_memory_stacks_writes_one_record(sim: Program, tmp_path: Path) -> None:
    """No more stacks are used than there are scenarios."""
    names = ("conformance/cache-answer", "conformance/cache-version")
    done = sim("run", "--runtime", "fake", "--jobs", "5", "--seed", "1", "--verbose", *names)
    assert done.returncode == 0, done.stderr
    assert "[1/2] conformance/cache-answer (stack " in done.stderr
    assert "stack 2 of 2: fake-2" in done.stderr
    record = json.loads((tmp_path / "reports" / "latest" / "record.json").read_text())
    assert record["stacks"] == ["fake-1", "fake-2"]
    assert {s["verdict"] for s in record["scenarios"]} == {"PASS"}


def test_the_command_to_run_it_again_fails_again(sim: Program, tmp_path: Path) -> None:
    """On the documented topology this claim holds, so the command must name the file."""
    document = yaml.safe_load(topology_text(None))
    rule = {"name": "Never", "severity": "warning", "expr": "redis_up == 0", "for": "1m", "summary": "It is down"}
    document["monitoring"]["prometheus"]["rules"].append(rule)
    (tmp_path / "my shop.yaml").write_text(yaml.safe_dump(document))
    name = "conformance/prometheus-alert-rules"
    first = sim("run", name, "--runtime", "fake", "--topology", "my shop.yaml", "--no-policies", "--seed", "4")
    command = first.stdout.partition("Run it again: sim ")[2].splitlines()[0]
    assert command.endswith("--topology 'my shop.yaml' --no-policies --seed 4 --keep-on-failure")
    assert first.returncode == sim(*shlex.split(command), "--runtime", "fake").returncode == 1


@pytest.mark.parametrize("typed", ["auth-servce", "aut"])
def test_image_for_an_unknown_service_suggests_the_correct_name(sim: Program, typed: str) -> None:
    done = sim("up", "--image", f"{typed}=registry.local/auth:1")
    assert done.returncode == 2
    assert "did you mean auth-service" in done.stderr


def test_invalid_topology_error_names_the_file_and_a_valid_value(sim: Program, tmp_path: Path) -> None:
    path = tmp_path / "mine.yaml"
    path.write_text(topology_text().replace("memory: 512Mi, cpu: 500m", "memory: 512MB, cpu: 500m", 1))
    done = sim("up", "--topology", str(path))
    assert done.returncode == 2
    assert f"{path}:" in done.stderr
    assert "512Mi" in done.stderr


@pytest.mark.parametrize("arguments", [("up",), ("sweep",), ("run", "conformance"), ("down", "--all")], ids=" ".join)
def test_missing_container_engine_exits_with_3_and_a_next_step(
    sim: Program, arguments: Sequence[str], tmp_path: Path
) -> None:
    """Nothing was tested, so no report folder is left."""
    done = sim(*arguments)
    assert done.returncode == 3
    assert "/nowhere/docker.sock" in done.stderr
    assert "Try:" in done.stderr
    assert "Traceback" not in done.stderr
    assert not list(tmp_path.glob("reports/*"))


def test_help_imports_no_drivers() -> None:
    """``sim --help`` has to answer immediately."""
    program = (
        "import sys\nsys.argv = ['sim', '--help']\n"
        "from sim.cli.app import main\n"
        "try:\n    main()\nexcept SystemExit as end:\n    assert end.code == 0, end.code\n"
        "print('LOADED', *sorted({m.split('.')[0] for m in sys.modules}))"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=60, check=True)
    loaded = set(done.stdout.splitlines()[-1].split()[1:])
    assert "click" in loaded
    heavy = {"docker", "testcontainers", "pika", "pymysql", "minio", "redis", "locust", "gevent", "requests"}
    assert not loaded & heavy


def test_help_shows_each_example_on_a_line_of_its_own(sim: Program) -> None:
    done = sim("--help")
    assert done.returncode == 0
    assert any(line.strip().startswith("sim run --essential ") for line in done.stdout.splitlines())


@pytest.mark.parametrize(
    "command", ["doctor", "images", "up", "status", "logs", "down", "sweep", "list", "run", "judge"]
)
def test_every_command_has_help_without_a_container_engine(sim: Program, command: str) -> None:
    done = sim(command, "--help")
    assert done.returncode == 0, done.stderr
    assert done.stdout.startswith("Usage:")


def test_list_json_is_a_single_document_with_all_scenarios(sim: Program) -> None:
    done = sim("list", "--json")
    rows = json.loads(done.stdout)
    assert (done.returncode, done.stderr) == (0, "")
    assert {"name", "claim", "section", "needs"} <= set(rows[0])
    names = [row["name"] for row in rows]
    assert len(set(names)) == len(names) >= 30
    assert [line.split()[0] for line in sim("list").stdout.splitlines()] == names


def test_closed_output_pipe_exits_with_3() -> None:
    """``sim list | head -1`` is neither a PASS (0) nor a FAIL (1)."""
    with subprocess.Popen(
        [sys.executable, "-m", "sim", "list"],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        bufsize=0,
        pipesize=4096,  # less than the list is long, so that the program is still writing when its reader leaves
    ) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        process.stdout.read(1)
        process.stdout.close()
        said = process.stderr.read().decode().splitlines()
        assert [line for line in said if not line.endswith(" s  still  loading")] == []  # a slow start says so
        assert process.wait() == 3


def test_render_needs_no_container_engine_and_keeps_existing_secrets(sim: Program, tmp_path: Path) -> None:
    assert sim("render", "compose", "out").returncode == 0
    secrets = tmp_path / "out" / ".env"
    assert secrets.stat().st_mode & 0o077 == 0
    before = secrets.read_text()
    assert sim("render", "compose", "out").returncode == 0
    assert secrets.read_text() == before
    first, _, rest = before.partition("\n")
    secrets.write_text(f"# mine\n{rest.rstrip()}")
    assert sim("render", "compose", "out").returncode == 0
    assert secrets.read_text().startswith(f"# mine\n{rest.rstrip()}\n{first.partition('=')[0]}="), (
        "the missing secret is added"
    )
    assert yaml.safe_load((tmp_path / "out" / "compose.yaml").read_text())["services"]
    assert sim("render", "prometheus", "out").returncode == 0
    assert {"prometheus.yml", "rules.yml", "alertmanager.yml"} <= {p.name for p in (tmp_path / "out").iterdir()}


def test_internal_error_exits_with_3_and_writes_the_traceback_to_a_file(
    sim: Program, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(listing, "select", Mock(side_effect=ValueError("seven is no number")))
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    done = sim("list")
    assert done.returncode == 3
    assert "ValueError: seven is no number" in done.stderr
    assert "Traceback" not in done.stderr
    (path,) = tmp_path.glob("sim-*.txt")
    assert str(path) in done.stderr
    assert "Traceback" in path.read_text()


@pytest.mark.parametrize(("error", "code"), [(KeyboardInterrupt(), 130), (RigError("full"), 3)])
def test_interruption_exits_with_130_and_a_rig_error_with_3(
    sim: Program, monkeypatch: pytest.MonkeyPatch, error: BaseException, code: int
) -> None:
    monkeypatch.setattr(listing, "select", Mock(side_effect=error))
    done = sim("list")
    assert done.returncode == code
    assert "Traceback" not in done.stderr
    assert len(done.stderr.strip().splitlines()) == 1


_WAITING_COMMAND = """
import sys, time
import sim.cli.runs.listing
from sim.cli import app

def wait(*_args, **_options):
    print("waiting", flush=True)
    # A signal that comes just before a sleep begins is handled only when that sleep has ended.
    for _ in range(1200):
        time.sleep(0.05)

sim.cli.runs.listing.select = wait
sys.argv = ["sim", "list"]
app.main()
"""


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_sigterm_and_sigint_exit_with_130(number: signal.Signals) -> None:
    """When a supervisor sends SIGTERM, the program must clean up as after Ctrl-C."""
    with subprocess.Popen(
        [sys.executable, "-c", _WAITING_COMMAND], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as process:
        assert process.stdout is not None
        assert process.stdout.readline() == "waiting\n"
        process.send_signal(number)
        _, errors = process.communicate(timeout=30)
    assert process.returncode == 130
    assert errors.strip() == "interrupted"
