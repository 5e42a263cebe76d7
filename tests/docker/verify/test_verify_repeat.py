"""From a finding to a debugger: its command repeats the drill, and a new build is tried on the kept cluster."""

from __future__ import annotations

import json
import re
import shlex
import subprocess
from collections.abc import Callable
from pathlib import Path

from tests.docker.kept import SIM
from tests.docker.programs.client_manifests import READY, REDIS, redis, web, write_manifests
from tests.docker.verify.verify_repeat_helpers import IMAGE, build

__all__ = ["build"]


def _hold_a_pod_as_a_killed_run_would(run: Callable[[str], subprocess.CompletedProcess[str]], kubectl: str) -> str:
    """A full stop's finalizer stays on a deleted pod."""
    (pod,) = re.findall(r"pod/other-\S+", run(f"{kubectl} get pods -o name").stdout)
    patch = shlex.quote(json.dumps({"metadata": {"finalizers": ["sim.local/held"]}}))
    run(f"{kubectl} patch {pod} --patch {patch}").check_returncode()
    run(f"{kubectl} delete {pod} --wait=false --grace-period=1").check_returncode()
    return pod


def test_a_finding_is_repeated_debugged_and_fixed_without_starting_its_server_again(
    tmp_path: Path, build: Callable[[str], None]
) -> None:
    def run(command: str) -> subprocess.CompletedProcess[str]:
        words = [*SIM, *shlex.split(command)[1:]]
        return subprocess.run(words, cwd=tmp_path, capture_output=True, text=True, check=False)

    def reconnects() -> dict[str, str]:
        results = json.loads((tmp_path / "reports/verify/latest/verify.json").read_text())["results"]
        return next(each for each in results if each["rule"] == "does-not-reconnect")

    program = web("web", "", READY, uses=REDIS)
    container = program[0]["spec"]["template"]["spec"]["containers"][0]
    container["env"] = [each for each in container["env"] if each["name"] != "DEFECTS"]
    write_manifests(tmp_path, [*redis(), *program, *web("other", "", READY)])
    build("connects-once")
    first = run(f"sim verify all.yaml --no-topology --steps 5 --drills outage --image web={IMAGE} --keep --seed 7")
    (cluster,) = re.findall(r"The cluster (\S+) is kept", first.stderr)
    try:
        kubectl = f"sim cluster kubectl --stack {cluster} --"
        server = f"{kubectl} get pod cache-0 -o jsonpath={{.status.containerStatuses}}"
        repeat, before = reconnects()["repeat"], run(server).stdout
        assert (first.returncode, f"Repeat: {repeat}\n" in first.stdout) == (1, True), first.stdout
        assert repeat.endswith("--steps 5 --drills outage --workload cache --seed 7 --keep --reuse")
        logs, shell = (re.findall(rf"sim cluster kubectl .* {verb} .*", first.stderr)[0] for verb in ("logs", "exec"))
        assert '"GET / HTTP/1.1" 200' in run(logs).stdout
        assert run(f"{shell} -c 'echo $DEFECTS'").stdout.strip() == "connects-once"

        held_pod = _hold_a_pod_as_a_killed_run_would(run, kubectl)
        build("")
        again = run(repeat)

        assert (again.returncode, reconnects()["status"]) == (0, "PASS"), again.stdout + again.stderr
        assert f"The cluster {cluster} is kept" in again.stderr
        assert "containerID" in before
        assert run(server).stdout == before
        assert "NotFound" in run(f"{kubectl} get {held_pod}").stderr
    finally:
        run(f"sim cluster down --stack {cluster}")
