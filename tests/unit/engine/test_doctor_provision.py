"""Advice where sim cannot install a container engine itself, and detection of stale PID files."""

from __future__ import annotations

import shlex
import subprocess
from pathlib import Path

import pytest

from sim.engine.doctor.provision import _alive, advice


@pytest.mark.parametrize(
    "release",
    [{"ID": "debian"}, {"ID": "ubuntu", "ID_LIKE": "debian"}, {"ID": "linuxmint", "ID_LIKE": "ubuntu debian"}],
)
def test_only_root_on_a_debian_based_system_needs_no_advice(release: dict[str, str]) -> None:
    """Only there does sim install the engine itself."""
    assert advice("Linux", release, root=True) == ""
    assert "sudo" in advice("Linux", release, root=False)


@pytest.mark.parametrize(
    ("system", "release", "words"),
    [
        ("Linux", {"ID": "fedora"}, "dnf install moby-engine"),
        ("Linux", {"ID": "rocky", "ID_LIKE": "rhel centos fedora"}, "docker-ce"),
        ("Linux", {"ID": "opensuse-leap", "ID_LIKE": "suse opensuse"}, "zypper"),
        ("Linux", {"ID": "nobody-knows"}, "install Docker 20.10 or later"),
        ("Linux", {}, "install Docker 20.10 or later"),
        ("Darwin", {}, "Colima"),
        ("Windows", {}, "WSL 2"),
    ],
)
def test_advice_on_other_systems_names_the_installation_command(
    system: str, release: dict[str, str], words: str
) -> None:
    assert words in advice(system, release, root=True)


def test_command_for_sudo_needs_neither_the_path_nor_the_folder(tmp_path: Path) -> None:
    command = advice("Linux", {"ID": "debian"}, root=False).partition("sudo ")[2].partition(" && ")[0]
    done = subprocess.run([*shlex.split(command), "--help"], env={}, cwd=tmp_path, capture_output=True, check=True)
    assert b"--provision" in done.stdout


def test_pid_file_of_another_program_is_stale(tmp_path: Path) -> None:
    """The kernel reuses process ids."""
    (tmp_path / "proc" / "42").mkdir(parents=True)
    comm, pid_file = tmp_path / "proc" / "42" / "comm", tmp_path / "docker.pid"
    pid_file.write_text("42\n")
    comm.write_text("dockerd\n")
    assert _alive(pid_file, "dockerd", tmp_path / "proc")
    comm.write_text("bash\n")
    assert not _alive(pid_file, "dockerd", tmp_path / "proc")
    pid_file.write_text("garbage")
    assert not _alive(pid_file, "dockerd", tmp_path / "proc")
