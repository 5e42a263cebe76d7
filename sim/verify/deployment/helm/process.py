"""One helm command on sim's cluster, whose post-renderer is this process."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from sim.cluster.login import Context
from sim.errors import RigError
from sim.manifests.read.manifest_set import HelmInstallation
from sim.verify.scratch import scratch_folder

INSTALL, UPGRADE, ROLLBACK = "install", "upgrade", "rollback"
_PLUGIN = """\
apiVersion: v1
type: postrenderer/v1
name: sim
version: 1.0.0
runtime: subprocess
runtimeConfig:
  platformCommand:
    - command: sh
      args: ["${HELM_PLUGIN_DIR}/exchange.sh"]
"""
_EXCHANGE = """\
set -e
cd "$HOME"
cat > rendering
mv rendering rendered
until [ -f adapted ]; do [ -f rendered ]; kill -0 "$SIM_PID"; sleep 0.02; done
cat adapted
rm rendered adapted
"""
_TIMEOUT = "--timeout=1h"
"""sim ends the wait itself: it sees why a pod does not start, and how busy the machine is."""


@dataclass(frozen=True, slots=True)
class HelmProcess:
    _process: subprocess.Popen[bytes]
    _home: Path

    @property
    def exit_code(self) -> int | None:
        return self._process.poll()

    @property
    def error(self) -> str:
        """Its last error, on one line."""
        text = (self._home / "stderr").read_text(encoding="utf-8", errors="replace")
        return " ".join((text.partition("Error: ")[2] or text).split())

    def rendering(self) -> str | None:
        """What Helm has rendered; None until it has."""
        file = self._home / "rendered"
        return file.read_text(encoding="utf-8", errors="replace") if file.exists() else None

    def answer(self, manifests: str) -> None:
        """Gives Helm what it applies in place of its rendering."""
        partial = self._home / "adapting"
        partial.write_text(manifests, encoding="utf-8")
        partial.rename(self._home / "adapted")

    def kill(self) -> None:
        self._process.kill()
        self._process.wait()


@contextmanager
def running_helm(
    installation: HelmInstallation, command: str, flags: Sequence[str], context: Context, *, keeps_record: bool = True
) -> Iterator[HelmProcess]:
    """Starts it without the user's kubeconfig, plug-ins and repositories. It has ended after the block.

    Raises SimError.
    """
    if context.kubeconfig is None:
        raise RigError("Helm runs only on a cluster of sim's own.")
    with ExitStack() as stack:
        home = stack.enter_context(scratch_folder())
        plugin = home / "plugins" / "sim"
        plugin.mkdir(parents=True)
        (plugin / "plugin.yaml").write_text(_PLUGIN, encoding="utf-8")
        (plugin / "exchange.sh").write_text(_EXCHANGE, encoding="utf-8")
        if command == ROLLBACK:
            arguments = [f"--namespace={installation.namespace}", "--", installation.name]
        else:
            arguments = ["--post-renderer=sim", *stack.enter_context(installation.arguments(home))]
        variables = {
            "HOME": str(home),
            "PATH": os.defpath,
            "KUBECONFIG": str(context.kubeconfig),
            "HELM_KUBECONTEXT": context.name,
            "HELM_PLUGINS": str(plugin.parent),
            "HELM_DRIVER": "secret" if keeps_record else "memory",
            "SIM_PID": str(os.getpid()),
        }
        words = [str(installation.helm()), command, _TIMEOUT, *flags, *arguments]
        stderr = stack.enter_context((home / "stderr").open("wb"))
        try:
            started = subprocess.Popen(
                words, env=variables, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=stderr
            )
        except OSError as error:
            raise RigError(f"{words[0]} cannot be run: {error.strerror}.", next_step="sim doctor") from error
        process = HelmProcess(started, home)
        stack.callback(process.kill)
        yield process
