"""The manual's commands, pasted one after the other into one shell on the whole platform."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

from sim.documented.containers.stack import DocumentedStack
from sim.engine import labels

_MANUAL = Path(__file__).parents[3] / "docs" / "reference" / "shop.md"
_TIMEOUT_S = 600


def _client_from_image(platform: DocumentedStack, kind: str, program: str) -> str:
    """A shell function that runs the server image's own client on the host's network, as if it were installed."""
    image = platform.plan.of_kind(kind)[0].image.reference
    run = f"docker run --rm --network host --label {labels.STACK}={platform.id} --entrypoint {program} {image}"
    return f'{program}() {{ {run} "$@"; }}'


def test_the_shop_works_by_hand(platform: DocumentedStack, tmp_path: Path) -> None:
    """Each command succeeds, and what a step shows is what the step before it did."""
    first, *blocks = re.findall(r"```sh\n(.*?)```", _MANUAL.read_text(encoding="utf-8"), re.DOTALL)
    assert first == "sim up\nsim seed\n"
    clients = [_client_from_image(platform, "mysql", "mysql"), _client_from_image(platform, "redis", "redis-cli")]
    script = "\n".join(["set -euo pipefail", *clients, "sim seed", *blocks])
    environment = {**os.environ, "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}
    done = subprocess.run(
        ["bash", "-c", script],
        cwd=tmp_path,
        env=environment,
        capture_output=True,
        text=True,
        check=False,
        timeout=_TIMEOUT_S,
    )
    assert done.returncode == 0, f"{done.stdout}\n{done.stderr}"
    assert (tmp_path / "knife.png").read_bytes()[:4] in {b"\x89PNG", b"\xff\xd8\xff\xe0", b"RIFF"}
    shown = done.stdout.partition("total_cents\n")[2]
    assert re.search(r"^[0-9a-f-]{36}\t\w+\t\d+$", shown, re.MULTILINE), done.stdout
    # Only up to the end of the trace: the search for warnings further down finds any service's, on a busy machine.
    of_request = shown.partition("Log lines:")[0]
    logged = set(re.findall(r"^(\S+) +\{.*\"trace_id\"", of_request, re.MULTILINE))
    assert logged == {"api-gateway", "orders-service"}, done.stdout
    assert "orders_user@%\nPONG\n" in shown, done.stdout
    assert re.search(r"^\| orders-service\S* +\|$", shown, re.MULTILINE), done.stdout
    assert "<Size>16</Size>" in (tmp_path / "attachments.xml").read_text(encoding="utf-8")
