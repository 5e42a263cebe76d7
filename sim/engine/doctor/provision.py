"""Installs and starts a container engine on Debian or Ubuntu and reports each step; elsewhere, says what to install."""

from __future__ import annotations

import os
import platform
import shlex
import shutil
import socket
import subprocess
import sys
import time
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path

from sim.clock import SystemClock
from sim.engine.connection import PERMISSION_DENIED, candidate_addresses, find_engine
from sim.errors import RigError
from sim.support.waiting import poll

Say = Callable[[str], None]

# Program → its package. The engine needs iptables, the faults need nftables, and the image builds need mmdebstrap.
_PACKAGES = {
    "dockerd": "docker.io",
    "iptables": "iptables",
    "nft": "nftables",
    "mmdebstrap": "mmdebstrap",
}
_KEYRING = (Path("/usr/share/keyrings/debian-archive-keyring.gpg"), "debian-archive-keyring")
_SYSTEM_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
_SOCKET = Path("/var/run/docker.sock")
_PID_FILES = {
    Path("/var/run/docker.pid"): "dockerd",
    Path("/var/run/docker/containerd/containerd.pid"): "containerd",
}
_CONTAINERD_SOCKET = Path("/run/containerd/containerd.sock")
_LOG = Path("/var/log/sim-dockerd.log")
_START_DEADLINE_S = 60.0
_POLL_S = 0.2
_APT_DEADLINE_S = 900
_DOCKER_CE = "install docker-ce as Docker's manual says for this system, then sudo systemctl start docker"
_ELSEWHERE = {
    "fedora": "sudo dnf install moby-engine && sudo systemctl start docker",
    "rhel": _DOCKER_CE,
    "centos": _DOCKER_CE,
    "arch": "sudo pacman -S docker && sudo systemctl start docker",
    "alpine": "apk add docker && rc-service docker start",
    "opensuse": "sudo zypper install docker && sudo systemctl start docker",
}


def provision(say: Say) -> None:
    """Install and start an engine and the programs that sim needs. Safe to repeat. Raises RigError."""
    running = _running(say)
    explicit = os.environ.get("DOCKER_HOST") or candidate_addresses(os.environ, Path.home())[0].found_by.startswith(
        "docker context"
    )
    if not running and explicit:
        find_engine()  # raises an error that names the setting (variable or context) whose engine does not answer
    able = _manual_install_advice() == ""
    if not running and not able:
        raise RigError(
            "No container engine answers, and none can be installed from here.", next_step=_manual_install_advice()
        )
    if able:
        _install(say, [program for program in _PACKAGES if program != "dockerd" or not running])
    if not running:
        _start(say)


def _running(say: Say) -> bool:
    try:
        client, address = find_engine()
    except RigError as error:
        if PERMISSION_DENIED in error.evidence and _SOCKET.exists():
            raise  # there is an engine, and installing one would not help
        return False
    client.close()
    say(f"engine: running at {address.url}")
    return True


def _manual_install_advice() -> str:
    """What to do where packages cannot be installed from here; empty where they can."""
    return advice(platform.system(), _os_release(Path("/etc/os-release")), root=os.geteuid() == 0)


def advice(system: str, release: Mapping[str, str], *, root: bool) -> str:
    """Empty for root on Debian or Ubuntu with apt-get."""
    if system == "Darwin":
        return "install Docker Desktop or Colima and start it, then run this again"
    if system != "Linux":
        return "run sim inside Linux (on Windows: WSL 2 with Docker), then run this again"
    family = (release.get("ID", ""), *release.get("ID_LIKE", "").split())
    if "debian" in family or "ubuntu" in family:
        return "" if root else f"run this, then log in again: {_with_sudo()}"
    for name in family:
        if name.partition("-")[0] in _ELSEWHERE:
            return _ELSEWHERE[name.partition("-")[0]]
    return "install Docker 20.10 or later with your distribution's packages and start it"


def _with_sudo() -> str:
    """The command that provisions as root, and lets this user reach the engine.

    sudo's PATH has no virtual environment. Without ``-B``, root would leave bytecode there that the user cannot delete.
    """
    return f'sudo {shlex.quote(sys.executable)} -B -m sim doctor --provision && sudo usermod -aG docker "$(id -un)"'


def _os_release(path: Path) -> Mapping[str, str]:
    try:
        lines = path.read_text().splitlines()
    except OSError:
        return {}
    pairs = (line.partition("=") for line in lines if "=" in line)
    return {key: value.strip().strip("\"'") for key, _, value in pairs}


def _install(say: Say, programs: list[str]) -> None:
    missing = [_PACKAGES[program] for program in programs if shutil.which(program, path=_SYSTEM_PATH) is None]
    if not _KEYRING[0].exists():
        missing.append(_KEYRING[1])
    if not missing:
        return
    say(f"installing {', '.join(missing)} with apt-get")
    _apt(["update", "-q"])
    _apt(["install", "-y", "-q", "--no-install-recommends", *missing])


def _apt(arguments: list[str]) -> None:
    command = ["apt-get", "-o", "DPkg::Lock::Timeout=120", *arguments]
    environment = {**os.environ, "DEBIAN_FRONTEND": "noninteractive", "PATH": _SYSTEM_PATH}
    try:
        done = subprocess.run(
            command,
            capture_output=True,
            text=True,
            errors="replace",
            timeout=_APT_DEADLINE_S,
            env=environment,
            check=False,
        )
    except subprocess.TimeoutExpired as error:
        raise RigError(f"{' '.join(command)} did not finish within {_APT_DEADLINE_S} s.") from error
    except OSError as error:
        raise RigError("apt-get cannot be run.", evidence=str(error)) from error
    if done.returncode:
        raise RigError(
            f"{' '.join(command)} failed (exit {done.returncode}).",
            evidence=(done.stderr or done.stdout)[-800:],
            next_step="check this machine's package sources and network, then run it again",
        )


def _start(say: Say) -> None:
    if Path("/run/systemd/system").is_dir():
        say("starting the engine: systemctl start docker")
        done = subprocess.run(["systemctl", "start", "docker"], capture_output=True, text=True, check=False)
        if done.returncode:
            raise RigError(
                "systemctl start docker failed.", evidence=done.stderr[-500:], next_step="journalctl -u docker -n 50"
            )
        _wait_for_engine(None, say)
        return
    _remove_leftovers(say)
    if _alive(Path("/var/run/docker.pid"), "dockerd"):
        say("an engine is starting already: waiting for it")
        _wait_for_engine(None, say)
        return
    say(f"starting the engine: dockerd, in a session of its own, log in {_LOG}")
    # The engine runs its own program three times or more for each container. A larger heap before the first garbage
    # collection takes a third off the CPU time of each run.
    heap = {"GOGC": os.environ.get("GOGC", "400")}
    environment = {**os.environ, **heap, "PATH": f"{_SYSTEM_PATH}:{os.environ.get('PATH', '')}"}
    with _LOG.open("ab") as log:
        process = subprocess.Popen(
            ["dockerd"],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            start_new_session=True,
            env=environment,
            cwd="/",
        )
    _wait_for_engine(process, say)


def _remove_leftovers(say: Say) -> None:
    """Remove a killed engine's pid files and its socket.

    The pid files keep the next engine from starting, and it would wait on the socket.
    """
    for path, program in _PID_FILES.items():
        if path.exists() and not _alive(path, program):
            say(f"removing {path}: its {program} is dead")
            path.unlink(missing_ok=True)
    if _CONTAINERD_SOCKET.exists() and not _answers(_CONTAINERD_SOCKET):
        say(f"removing {_CONTAINERD_SOCKET}: nobody listens")
        _CONTAINERD_SOCKET.unlink(missing_ok=True)


def _alive(pid_file: Path, program: str, processes: Path = Path("/proc")) -> bool:
    """Whether the pid still belongs to that program: the kernel reuses pids."""
    try:
        pid = int(pid_file.read_text().strip())
        return (processes / str(pid) / "comm").read_text().strip() == program
    except (OSError, ValueError):
        return False


def _answers(path: Path) -> bool:
    with socket.socket(socket.AF_UNIX) as probe:
        probe.settimeout(2)
        try:
            probe.connect(str(path))
        except OSError:
            return False
    return True


def _wait_for_engine(process: subprocess.Popen[bytes] | None, say: Say) -> None:
    """Wait until the engine answers. Raises RigError with the end of its log when it exits or takes too long."""
    started_s = time.monotonic()

    def url() -> str:
        if _SOCKET.exists() and _answers(_SOCKET):
            with suppress(RigError):  # the socket accepts connections before the API answers
                client, address = find_engine()
                client.close()
                return address.url
        if process is not None and (code := process.poll()) is not None:
            raise RigError(f"dockerd ended (exit {code}).", evidence=_log_tail(), next_step=f"read {_LOG}")
        return ""

    if not (found := poll(url, SystemClock(), deadline_s=_START_DEADLINE_S, poll_s=_POLL_S)):
        raise RigError(
            f"The engine does not answer after {_START_DEADLINE_S:.0f} s.",
            evidence=_log_tail(),
            next_step=f"read {_LOG}, or journalctl -u docker",
        )
    say(f"engine: running at {found} after {time.monotonic() - started_s:.0f} s")


def _log_tail() -> str:
    try:
        with _LOG.open(errors="replace") as log:
            return "".join(deque(log, maxlen=12))
    except OSError:
        return ""
