"""Step 1 with a Secret of 1 MiB, beside the same manifests without it. CPU seconds of each command."""

from __future__ import annotations

import base64
import json
import random
import resource
import subprocess
import sys
import tempfile
from collections.abc import Callable, Mapping
from pathlib import Path

from tests.bench.manifests.auditing import write_workloads
from tests.bench.measuring import Figure, keep

_SECRET_BYTES = 2**20
_MAX_RATIO = 1.5


def _certificate(rng: random.Random) -> bytes:
    lines = [base64.b64encode(rng.randbytes(48)) for _ in range(24)]
    return b"\n".join([b"-----BEGIN CERTIFICATE-----", *lines, b"-----END CERTIFICATE-----\n"])


def _setting(rng: random.Random) -> bytes:
    return f"TENANT_{rng.randrange(10**6)}_TOKEN={rng.randbytes(32).hex()}\n".encode()


_PIECES: Mapping[str, Callable[[random.Random], bytes]] = {
    "certificates": _certificate,
    "a keystore": lambda rng: rng.randbytes(1024),
    "an env file of tokens": _setting,
}
"""For each kind of content, the function that makes one more piece of it."""


def _write_secret(file: Path, piece: Callable[[random.Random], bytes]) -> None:
    rng = random.Random(1)  # noqa: S311 - repeatable, not secret
    content = bytearray()
    while len(content) < _SECRET_BYTES:
        content += piece(rng)
    data = {"content": base64.b64encode(content[:_SECRET_BYTES]).decode()}
    file.write_text(json.dumps({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "large"}, "data": data}))


def measure(rounds: int, reports: Path) -> None:
    without_s: list[float] = []
    with_s: dict[str, list[float]] = {kind: [] for kind in _PIECES}
    with tempfile.TemporaryDirectory(prefix="sim-bench-") as name:
        folder = Path(name)
        write_workloads(folder / "app.yaml", 1)
        _step_1_cpu_s(folder, "app.yaml")  # compiles the bytecode
        for _ in range(rounds):
            without_s.append(_step_1_cpu_s(folder, "app.yaml"))
            for kind, piece in _PIECES.items():
                _write_secret(folder / "secret.yaml", piece)
                with_s[kind].append(_step_1_cpu_s(folder, "app.yaml", "secret.yaml"))
    figures = []
    for kind, times_s in with_s.items():
        ratios = [time_s / base_s for time_s, base_s in zip(times_s, without_s, strict=True)]
        figures.append(Figure(f"step 1 with 1 MiB of {kind} / without", "≤", _MAX_RATIO, ratios))
    keep("Redaction", figures, {"without": without_s, **with_s}, reports)


def _step_1_cpu_s(folder: Path, *files: str) -> float:
    command = [sys.executable, "-m", "sim", "verify", *files, "--only", "1", "--no-server"]
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run(command, cwd=folder, check=True, capture_output=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
