"""A Debian 13 machine under QEMU, as its installer leaves it: systemd, cgroup v2, AppArmor and the default limits.

It has Debian's Docker with the containerd image store, and no network but its SSH port on this machine's loopback.
Needs root, and no KVM.
"""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
import sys
import tarfile
import tempfile
import tomllib
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from sim.clock import SystemClock
from sim.engine.images.recipe import large_temporary_folder, short_key
from sim.support.conda_forge import cache_folder
from sim.support.waiting import poll
from tests.docker.hosts.debian_packages import bootstrap, install, must

USER, OUTSIDER = "user", "outsider"
"""Neither is root; only the first is in the group docker."""
FILES = "/opt/sim"
"""Where the guest has this clone's source and the given files. They belong to root."""

_CLONE = Path(__file__).parents[2]
_PYTHON = "3.13"
_PACKAGES = (
    *("linux-image-cloud-amd64", "systemd-sysv", "libpam-systemd", "dbus", "udev", "kmod", "procps", "iproute2"),
    *("apparmor", "openssh-server", "python3", "docker.io", "docker-cli", "iptables"),
)
_TOOLS = {"qemu-system-x86_64": "qemu-system-x86", "mke2fs": "e2fsprogs", "ssh": "openssh-client"}
_LIBRARIES = f"usr/local/lib/python{_PYTHON}/dist-packages"
_SETTINGS = {
    "etc/hostname": "guest\n",
    "etc/hosts": "127.0.0.1 localhost guest\n",
    "etc/resolv.conf": "",
    "etc/fstab": "/dev/vda / ext4 defaults 0 0\n",
    "etc/docker/daemon.json": '{"features": {"containerd-snapshotter": true}}\n',
    "etc/systemd/network/20-qemu.network": "[Match]\nName=en*\n[Network]\nAddress=10.0.2.15/24\n",
    # Emulated, a service takes longer to start than systemd allows.
    "etc/systemd/system.conf.d/slow.conf": "[Manager]\nDefaultTimeoutStartSec=1800\nDefaultDeviceTimeoutSec=1800\n",
    "etc/ssh/sshd_config.d/key.conf": f"AuthorizedKeysFile {FILES}/key.pub\nLoginGraceTime 0\n",
    "etc/systemd/system/ssh.service.d/files.conf": f"[Service]\nExecStartPre=tar -xf /dev/vdb -C {FILES}\n",
    f"{_LIBRARIES}/sim.pth": f"{FILES}\n",
    "usr/local/bin/sim": '#!/bin/sh\nexec python3 -m sim "$@"\n',
}
_SET_UP = f"""\
set -e
install -d -m 755 {FILES}
chmod 755 /usr/local/bin/sim
useradd --create-home --groups docker {USER}
useradd --create-home {OUTSIDER}
systemctl enable systemd-networkd
systemctl mask systemd-networkd-wait-online apt-daily.timer apt-daily-upgrade.timer
python3 -m compileall -qq /{_LIBRARIES} || true  # some libraries ship files for other versions of Python
"""
# Its clock counts a nanosecond for each instruction, so deadlines in the guest hold however slow the emulation is.
# Instructions newer than that processor's are emulated slowly.
_EMULATED = {"-accel": "tcg", "-icount": "shift=0", "-cpu": "Westmere"}
_BOOT_DEADLINE_S = 1800
_RUN_DEADLINE_S = 3600


@dataclass(frozen=True, slots=True)
class Guest:
    folder: Path
    port: int

    def run(
        self, script: str, user: str = USER, deadline_s: float = _RUN_DEADLINE_S
    ) -> subprocess.CompletedProcess[str]:
        """In a login session of its own."""
        options = ("BatchMode=yes", "IdentitiesOnly=yes", "IdentityAgent=none", "LogLevel=error")
        options += ("StrictHostKeyChecking=accept-new", f"UserKnownHostsFile={self.folder}/known_hosts")
        login = ("-F", "none", "-i", str(self.folder / "key"), "-p", str(self.port), f"{user}@127.0.0.1")
        return subprocess.run(
            ["ssh", *(f"-o{option}" for option in options), *login, script],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=deadline_s,
            check=False,
        )

    def output(self, script: str, user: str = USER) -> str:
        """Of a script that must succeed."""
        done = self.run(script, user)
        assert done.returncode == 0, f"{script}: exit {done.returncode}\n{done.stdout}{done.stderr}"
        return done.stdout


@contextmanager
def debian_guest(files: Mapping[str, Path]) -> Iterator[Guest]:
    """Booted, with Docker running. ``files`` appear in ``FILES``. Whatever the guest writes ends with it."""
    install(_TOOLS)
    system = _system()
    with tempfile.TemporaryDirectory(prefix="sim-guest-", dir=large_temporary_folder()) as place:
        guest = Guest(Path(place), _free_port())
        must("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", guest.folder / "key")
        source = {name: _CLONE / name for name in ("sim", "scenarios")}
        _pack({**source, **files, "key.pub": guest.folder / "key.pub"}, guest.folder / "files.tar")
        console = guest.folder / "console.log"
        with (
            console.open("wb") as log,
            subprocess.Popen(_qemu(system, guest), stdin=subprocess.DEVNULL, stdout=log, stderr=log) as qemu,
        ):

            def told() -> str:
                return console.read_text(errors="replace")

            try:
                poll(
                    lambda: qemu.poll() is not None or "guest login:" in told(),
                    SystemClock(),
                    deadline_s=_BOOT_DEADLINE_S,
                    poll_s=1,
                )
                assert "guest login:" in told(), f"The guest did not boot:\n{told()[-3000:]}"
                up = poll(
                    lambda: not guest.run("true").returncode, SystemClock(), deadline_s=_BOOT_DEADLINE_S, poll_s=5
                )
                assert up, f"The guest accepts no login:\n{told()[-3000:]}"
                guest.output("systemctl start docker", "root")  # waits for the start that is under way
                yield guest
            finally:
                qemu.kill()


def _qemu(system: Path, guest: Guest) -> list[str]:
    options = {
        "-machine": "q35",
        **({"-accel": "kvm", "-cpu": "host"} if os.access("/dev/kvm", os.W_OK) else _EMULATED),
        "-smp": "1",
        "-m": "8G",
        "-display": "none",
        "-serial": "stdio",
        "-kernel": str(system / "vmlinuz"),
        "-initrd": str(system / "initrd.img"),
        "-append": "root=/dev/vda rw console=ttyS0 quiet mitigations=off no_timer_check",
        "-nic": f"user,model=virtio-net-pci,restrict=on,hostfwd=tcp:127.0.0.1:{guest.port}-:22",
    }
    disks = (system / "disk.raw", guest.folder / "files.tar")
    drives = [word for disk in disks for word in ("-drive", f"file={disk},format=raw,if=virtio,snapshot=on")]
    ends_with_us = ("setpriv", "--pdeathsig=KILL")
    chosen = (word for option in options.items() for word in option)
    return [*ends_with_us, "nice", "qemu-system-x86_64", "-nodefaults", "-no-reboot", *chosen, *drives]


def _system() -> Path:
    """A folder with the disk, the kernel and its initrd; built once for each set of packages and libraries."""
    libraries = tomllib.loads((_CLONE / "pyproject.toml").read_text())["project"]["dependencies"]
    kept = cache_folder() / "debian" / f"guest-{short_key([*_PACKAGES, *libraries, str(_SETTINGS), _SET_UP])}"
    if kept.is_dir():
        return kept
    kept.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=kept.parent) as place:
        root, made = Path(place, "root"), Path(place, "made")
        bootstrap("trixie", _PACKAGES, root, "--variant=minbase")
        wheels = (f"--python-version={_PYTHON}", "--only-binary=:all:", "--no-compile")
        must(sys.executable, "-m", "pip", "install", "-q", *wheels, "--target", root / _LIBRARIES, *libraries)
        for name, text in _SETTINGS.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).unlink(missing_ok=True)  # it may be a link to a file of this machine
            (root / name).write_text(text)
        must("chroot", root, "env", "--ignore-environment", "PATH=/usr/sbin:/usr/bin", "sh", "-c", _SET_UP)
        made.mkdir()
        for name in ("vmlinuz", "initrd.img"):
            shutil.copy(root / name, made)
        must("mke2fs", "-q", "-t", "ext4", "-d", root, made / "disk.raw", "20G")
        made.rename(kept)
    return kept


def _pack(files: Mapping[str, Path], target: Path) -> None:
    def as_root(member: tarfile.TarInfo) -> tarfile.TarInfo | None:
        member.uid, member.gid, member.uname, member.gname = 0, 0, "root", "root"
        member.mode = 0o755 if member.mode & 0o100 else 0o644
        return None if "__pycache__" in member.name else member

    with tarfile.open(target, "w") as tar:
        for name, path in files.items():
            tar.add(path, name, filter=as_root)


def _free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])
