"""Pastes the commands of a section of the Kubernetes guide into one shell."""

from __future__ import annotations

import os
import re
import secrets
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

from tests.docker.kept import removed_afterwards

_MANUAL = Path(__file__).parents[3] / "docs" / "guides" / "kubernetes.md"
_TIMEOUT_S = 900
_NEXT_BLOCK = "--- next block, at second"
_PREAMBLE = """\
set -o pipefail
# Under a name of its own, since the user of this machine may have a cluster, too.
sim() {{ if [ "$1" = cluster ]; then command sim "$@" --stack {cluster}; else command sim "$@"; fi; }}
evidence() {{
  echo "failed: $1"
  [ -n "$KUBECONFIG" ] || return
  kubectl get pods -A -o wide; kubectl events -A --types Warning | tail -n 30
  tail -n 30 refused.txt "$(dirname "$KUBECONFIG")/agent.log"
}}
trap '[[ $BASH_COMMAND == *--privileged ]] || {{ evidence "$BASH_COMMAND"; exit 1; }}' ERR
trap 'evidence "no end in time"; exit 1' TERM
"""


def pasted(heading: str, folder: Path) -> list[str]:
    """The output of each block. Every command must succeed, except for the one that is there to be refused."""
    section = _MANUAL.read_text(encoding="utf-8").partition(f"## {heading}\n")[2].partition("\n## ")[0]
    blocks = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)
    cluster, log = f"transcript-{secrets.token_hex(3)}", folder / "transcript.log"
    script = _PREAMBLE.format(cluster=cluster) + f'echo; echo "{_NEXT_BLOCK} $SECONDS"\n'.join(blocks)
    environment = {name: value for name, value in os.environ.items() if not name.startswith("KUBE")} | {
        "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
        "XDG_STATE_HOME": str(folder / "state"),
        "KUBECACHEDIR": str(folder / "kubectl"),
        "KUBERC": "off",
    }
    with removed_afterwards(cluster, environment), log.open("w") as output:
        shell = subprocess.Popen(
            ["bash", "-c", script],
            cwd=folder,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            start_new_session=True,
        )
        try:
            shell.wait(_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            os.killpg(shell.pid, signal.SIGTERM)
            shell.wait(_TIMEOUT_S)
        finally:
            with suppress(ProcessLookupError):  # the shoppers of a shell that failed
                os.killpg(shell.pid, signal.SIGKILL)
    printed = log.read_text(encoding="utf-8")
    assert shell.returncode == 0, printed[-20_000:]
    return printed.split(_NEXT_BLOCK)
