"""A cluster that is up, as commands and tests use it."""

from __future__ import annotations

import os
import subprocess
from dataclasses import dataclass

from sim.cluster.api import KubernetesApi
from sim.cluster.cluster import Cluster
from sim.errors import RigError
from sim.support.programs import program_path

_KUBECTL_TIMEOUT_S = 300.0


@dataclass(slots=True)
class RunningCluster:
    """A cluster that is up. ``keep``: leave it running after the block of ``start_cluster``."""

    cluster: Cluster
    api: KubernetesApi
    keep: bool = False

    def kubectl(
        self, *arguments: str, stdin: str | None = None, timeout_s: float = _KUBECTL_TIMEOUT_S
    ) -> subprocess.CompletedProcess[str]:
        """Runs kubectl as the administrator and captures its output. The exit code is the caller's to check."""
        try:
            return subprocess.run(
                self.kubectl_command(*arguments),
                env=self.kubectl_environment(),
                input=stdin or "",
                capture_output=True,
                encoding="utf-8",
                errors="replace",
                timeout=timeout_s,
                check=False,
            )
        except subprocess.TimeoutExpired as error:
            raise RigError(
                f"kubectl {' '.join(arguments[:2])} was not done after {timeout_s:.0f} s.",
                evidence=(error.stderr or b"").decode(errors="replace")[-500:],
                next_step=f"sim cluster status --stack {self.cluster.id}",
            ) from None

    def kubectl_command(self, *arguments: str) -> list[str]:
        """Returns the command line for a process of the caller's own, with ``kubectl_environment``."""
        program = str(program_path("kubectl"))
        return [program, "--kubeconfig", str(self.cluster.kubeconfig), *arguments]

    def kubectl_environment(self) -> dict[str, str]:
        """Returns the variables for kubectl.

        With it, kubectl reads none of the user's configuration, and keeps its cache in the cluster's folder.
        """
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("KUBE")}
        return inherited | {
            "KUBECONFIG": str(self.cluster.kubeconfig),
            "KUBECACHEDIR": str(self.cluster.folder / "kubectl-cache"),
            "KUBERC": "off",
        }
