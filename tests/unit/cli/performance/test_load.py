"""``sim load`` against a minimal gateway: the requests sent, the summary and the exit codes."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest
from click.testing import CliRunner

from sim.cli.app import cli
from sim.cli.performance.load import _duration_s
from sim.errors import BadInput
from sim.support.durations import latency_text
from tests.unit.samples.reserved_ports import reserved_port
from tests.unit.samples.tiny_gateway import TinyGateway, tiny_gateway

_SIM = [sys.executable, "-m", "sim", "load"]


def _run_load(tiny: TinyGateway, *arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [*_SIM, "--url", tiny.url, "--duration", "1", "--seed", "3", "--workers", "1", *arguments],
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
        env={**os.environ, "COLUMNS": "80"},
    )


def test_load_summary_fits_80_columns_and_the_histogram_is_written(tmp_path: Path) -> None:
    """Without ``--writing``, only GET requests are sent."""
    with tiny_gateway() as tiny:
        tiny.status = lambda _method, path: 503 if path == "/api/questions" else None
        done = _run_load(tiny, "--rate", "40", "--hdr", str(tmp_path / "load.hgrm"))
    # On a busy machine the generator may correctly report that it was late.
    assert done.returncode == (3 if "generator saturated" in done.stdout else 0), done.stderr
    output = done.stdout.splitlines()
    assert max(map(len, output)) <= 80
    assert any("40 requests due in 1.0 s" in line for line in output)
    assert any("generator: 1 process" in line for line in output)
    assert {method for method, _, _ in tiny.seen} == {"GET"}
    assert "Percentile" in (tmp_path / "load.hgrm").read_text()


@pytest.mark.parametrize("seconds", [0.00004, 0.0999, 0.09997, 0.1731, 0.99996, 9.9994, 9.9996, 120.0])
def test_formatted_latency_has_at_most_seven_characters(seconds: float) -> None:
    """Five percentiles and the maximum have to fit into one line."""
    assert len(latency_text(seconds)) <= 7


def test_json_is_a_single_document_and_writing_registers_customers() -> None:
    with tiny_gateway() as tiny:
        done = _run_load(tiny, "--rate", "30", "--json", "--writing", "--mix", "sign-in=50,browse=50")
    document = json.loads(done.stdout)
    assert document["due"] == 30 == document["good"] + sum(document["errors"].values())
    assert done.returncode == (3 if document["generator"]["saturated"] else 0)
    assert any(path == "/api/auth/register" for _, path, _ in tiny.seen)


def test_ctrl_c_exits_with_130_and_a_partial_summary() -> None:
    with tiny_gateway() as tiny:
        arguments = [*_SIM, "--url", tiny.url, "--rate", "20", "--duration", "60"]
        with subprocess.Popen(arguments, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
            while len(tiny.seen) < 90:  # registration of customers, warm-up and one second of load
                assert process.poll() is None
                time.sleep(0.01)
            process.send_signal(signal.SIGINT)
            output, errors = process.communicate(timeout=30)
    assert process.returncode == 130, errors
    assert "interrupted: the results" in output
    assert "Traceback" not in errors


@pytest.mark.parametrize(
    "arguments",
    [
        ("--rate", "0"),
        ("--rate", "nan"),
        ("--duration", "soon"),
        ("--duration", "0s"),
        ("--duration", "9h"),
        ("--rate", "5000", "--duration", "1h"),
        ("--mix", "dance=1"),
        ("--mix", "checkout=1"),
        ("--bind", "0.0.0.0:5557"),
        ("--remote", "2"),
        ("--stack", "x"),
        ("--users", "0"),
    ],
)
def test_invalid_options_are_refused_before_any_request_is_sent(arguments: tuple[str, ...]) -> None:
    with tiny_gateway() as tiny:
        outcome = CliRunner().invoke(cli, ["load", "--url", tiny.url, *arguments])
        assert not tiny.seen
    assert outcome.exit_code == 2 or isinstance(outcome.exception, BadInput), outcome.output
    if isinstance(outcome.exception, BadInput):
        assert outcome.exception.next_step


def test_url_without_a_gateway_is_bad_input() -> None:
    with reserved_port() as port:
        outcome = CliRunner().invoke(cli, ["load", "--url", f"http://127.0.0.1:{port}"])
    assert isinstance(outcome.exception, BadInput)
    assert "No gateway answers" in str(outcome.exception)


@pytest.mark.parametrize("broken", [True, False])
def test_limit_fails_for_one_kind_of_request_that_always_fails(broken: bool) -> None:
    with tiny_gateway() as tiny:
        tiny.status = lambda _method, path: 503 if broken and path == "/api/questions" else None
        done = _run_load(tiny, "--rate", "40", "--duration", "2", "--max-errors", "50%", "--json")
    document = json.loads(done.stdout)
    assert sum(document["errors"].values()) < document["good"]
    healthy = (3, "UNKNOWN") if document["generator"]["saturated"] else (0, "PASS")
    assert (done.returncode, document["verdict"]) == ((1, "FAIL") if broken else healthy)
    assert [breach["measured"] for breach in document["breaches"]] == ([100] if broken else [])


@pytest.mark.parametrize("limit", ["errors=1", "errors=100%", "errors=nan%", "errors=-1%", "p99=200", "p95=0s"])
def test_ambiguous_or_impossible_limit_is_bad_input(limit: str) -> None:
    done = CliRunner().invoke(cli, ["load", f"--max-{limit}"])
    assert isinstance(done.exception, BadInput)
    assert done.exception.what.startswith("--max-")


@pytest.mark.parametrize(("text", "seconds"), [("90", 90), ("1e2", 100), ("30.", 30), ("1.5m", 90), ("1h", 3600)])
def test_a_duration_is_any_number_with_an_optional_unit(text: str, seconds: float) -> None:
    assert _duration_s(text) == seconds
