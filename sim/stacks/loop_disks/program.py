"""Owns one loop device and its file system. It runs in a container of the tools image, so it imports nothing of sim.

Each line of input names an operation, and gets a line of JSON. The backing file has no name, the device detaches itself
with its last user, and the mounts are in containers' namespaces: nothing outlasts those containers, however they end.
Whatever is unmounted, shut down or signalled is first matched with that backing file.
"""

from __future__ import annotations

import ctypes
import errno
import fcntl
import json
import os
import secrets
import shutil
import signal
import stat
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

LARGEST_BYTES = 2 * 2**30
"""Of a volume's files, which are copied twice."""
STAGED = ".sim-after-power-loss"
_DISK = Path("/mnt")
_CANARIES = _SYNCED, _UNSYNCED = ".sim-canary-synced", ".sim-canary-unsynced"
_LARGEST_DISK_BYTES = 2**40
_DEADLINE_S = 90.0
_POLL_S = 0.02
_ATTACH_ATTEMPTS = 20

_LOOP_MAJOR, _LOOP_CONTROL = 7, (10, 237)
_LOOP_CTL_GET_FREE, _LOOP_CONFIGURE, _LOOP_GET_STATUS64, _LO_FLAGS_AUTOCLEAR = 0x4C82, 0x4C0A, 0x4C05, 4
_LOOP_CONFIG = struct.Struct("=II52xI176x64x")
"""``struct loop_config``: the file, the block size, and of ``struct loop_info64`` only the flags."""
_LOOP_INFO = struct.Struct("=QQ216x")
"""``struct loop_info64``: the device and the inode of the backing file."""
_EXT4_IOC_SHUTDOWN, _NO_LOG_FLUSH = 0x8004587D, struct.pack("=I", 2)
_AT_FDCWD, _OPEN_TREE_CLONE, _MOVE_MOUNT_F_EMPTY_PATH, _MNT_DETACH, _CLONE_NEWNS = -100, 1, 4, 2, 0x20000


class RefusalError(Exception):
    """The disk is not in the state for this operation."""


def _call(name: str, *arguments: object) -> int:
    result: int = getattr(ctypes.CDLL(None, use_errno=True), name)(*arguments)
    if result < 0:
        raise OSError(ctypes.get_errno(), f"{name}: {os.strerror(ctypes.get_errno())}")
    return result


def _run(*argv: object) -> None:
    done = subprocess.run(list(map(str, argv)), stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if done.returncode:
        raise RefusalError(f"{argv[0]} failed: {done.stderr.strip()[-200:]}")


def _wait(condition: Callable[[], bool], what: str) -> None:
    ends_s = time.monotonic() + _DEADLINE_S
    while not condition():
        if time.monotonic() > ends_s:
            raise RefusalError(f"{what} after {_DEADLINE_S:.0f} s")
        time.sleep(_POLL_S)


@contextmanager
def _opened(path: Path | str, flags: int = os.O_RDONLY) -> Iterator[int]:
    descriptor = os.open(path, flags, 0o600)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


def _device_file(kind: int, major: int, minor: int) -> Path:
    path = Path(f"/dev/sim-{major}-{minor}")
    if not path.exists():
        os.mknod(path, kind | 0o600, os.makedev(major, minor))
    return path


def _attach(backing: int) -> tuple[Path, int]:
    """A free loop device, open. Another process may take it first; the kernel never gives away one in use."""
    with _opened(_device_file(stat.S_IFCHR, *_LOOP_CONTROL), os.O_RDWR) as control:
        for _ in range(_ATTACH_ATTEMPTS):
            path = _device_file(stat.S_IFBLK, _LOOP_MAJOR, fcntl.ioctl(control, _LOOP_CTL_GET_FREE))
            loop = os.open(path, os.O_RDWR)
            try:
                fcntl.ioctl(loop, _LOOP_CONFIGURE, _LOOP_CONFIG.pack(backing, 0, _LO_FLAGS_AUTOCLEAR))
            except OSError as error:
                os.close(loop)
                if error.errno != errno.EBUSY:
                    raise
                time.sleep(_POLL_S)
            else:
                return path, loop
    raise RefusalError("others took each free loop device first")


@contextmanager
def _among_the_nodes_mounts() -> Iterator[None]:
    """Process 1 is that of the node whose processes this container shares."""
    with _opened("/proc/self/ns/mnt") as own, _opened("/proc/1/ns/mnt") as other:
        _call("setns", other, _CLONE_NEWNS)
        try:
            yield
        finally:
            _call("setns", own, _CLONE_NEWNS)


def _remove(path: Path) -> None:
    if path.is_dir() and not path.is_symlink():
        shutil.rmtree(path)
    else:
        path.unlink(missing_ok=True)


def move_into(source: Path, target: Path) -> None:
    """Leaves ``target`` with exactly the contents of ``source``, which may be inside it.

    Directories and empty files stay where they are, because the next container may have mounts of them or on them.
    """
    wanted, was = {each.name: each for each in source.iterdir()}, source.stat()
    for each in target.iterdir():
        if each.name not in wanted and each != source:
            _remove(each)
    for name, each in wanted.items():
        new, old = each.lstat(), (target / name).lstat() if os.path.lexists(target / name) else None
        if old and stat.S_ISDIR(new.st_mode) and stat.S_ISDIR(old.st_mode):
            move_into(each, target / name)
        elif old and stat.S_ISREG(new.st_mode) and new.st_mode == old.st_mode and not new.st_size + old.st_size:
            each.unlink()
        else:
            _remove(target / name)
            each.rename(target / name)
    source.rmdir()
    os.chown(target, was.st_uid, was.st_gid)
    target.chmod(stat.S_IMODE(was.st_mode))


class Disk:
    """Stands in for the directory ``volume``, which the server has at ``path``. Its operations are in their order."""

    def __init__(self, volume: str, path: str) -> None:
        self._volume, self._path = Path(volume), path
        self._kept = ExitStack()
        self._device = Path()
        self._copy: Path | None = None
        self._backing = self._loop = self._cover = -1
        self._canary = secrets.token_bytes(4096)

    def create(self) -> dict[str, Any]:
        """An empty file system with the room that the volume has: servers look at that. Its file is sparse."""
        used_bytes = sum(self._sizes_bytes())
        if used_bytes > LARGEST_BYTES:
            raise RefusalError(f"the volume holds more than the {LARGEST_BYTES // 2**30} GiB that sim copies")
        free_bytes = shutil.disk_usage(self._volume).free
        if free_bytes < 3 * used_bytes:
            raise RefusalError("the engine's disk has no room for copies of the volume")
        self._backing = self._kept.enter_context(tempfile.TemporaryFile()).fileno()  # noqa: SIM115 - kept to the end
        os.ftruncate(self._backing, min(free_bytes + used_bytes, _LARGEST_DISK_BYTES) // 2**20 * 2**20)
        self._device, self._loop = _attach(self._backing)
        lazily = "lazy_itable_init=1,lazy_journal_init=1,nodiscard"
        layout = ("-b", 4096, "-m", 0, "-i", 65536, "-J", "size=32", "-O", "^resize_inode,sparse_super2")
        _run("mkfs.ext4", "-q", *layout, "-E", lazily, self._device)
        self._mount()
        (_DISK / "lost+found").rmdir()
        return {"device": f"/dev/loop{os.minor(self._own_device())}"}

    def _sizes_bytes(self) -> Iterator[int]:
        for folder, _, names in os.walk(self._volume):
            for name in names:
                with suppress(FileNotFoundError):  # the server still runs
                    yield Path(folder, name).lstat().st_blocks * 512

    def _mount(self) -> None:
        self._own_device()
        _call("mount", bytes(self._device), bytes(_DISK), b"ext4", ctypes.c_ulong(0), b"noinit_itable")

    def _own_device(self) -> int:
        """The loop device's number, once the kernel has confirmed that this process's file backs it."""
        backing, device = os.fstat(self._backing), os.fstat(self._loop).st_rdev
        backed_by = _LOOP_INFO.unpack(fcntl.ioctl(self._loop, _LOOP_GET_STATUS64, bytes(_LOOP_INFO.size)))
        if os.major(device) != _LOOP_MAJOR or backed_by != (backing.st_dev, backing.st_ino):
            raise RefusalError("the loop device has another backing file than sim's")
        return device

    def _require_own(self, descriptor: int) -> None:
        if os.fstat(descriptor).st_dev != self._own_device():
            raise RefusalError("the mount is not that of sim's loop device")

    def cover(self, at: str) -> None:
        """Mounts it over the node's directory from which the next container gets the volume."""
        volume = self._volume.stat()
        tree = _call("open_tree", _AT_FDCWD, bytes(_DISK), _OPEN_TREE_CLONE | os.O_CLOEXEC)
        try:
            self._require_own(tree)
            with _among_the_nodes_mounts():
                if not os.path.samestat(Path(at).stat(), volume):
                    raise RefusalError(f"the node has another directory than the volume at {at}")  # noqa: TRY301
                _call("move_mount", tree, b"", _AT_FDCWD, at.encode(), _MOVE_MOUNT_F_EMPTY_PATH)
        except BaseException:
            os.close(tree)
            raise
        self._cover = tree

    def uncover(self) -> None:
        """The container that has started meanwhile keeps its mount."""
        if self._cover < 0:
            return
        self._require_own(self._cover)
        with _among_the_nodes_mounts():
            os.fchdir(self._cover)  # names the mount itself, which a path would not
            _call("umount2", b".", _MNT_DETACH)
        os.close(self._cover)
        self._cover = -1

    def fill(self) -> None:
        """While the server does not run."""
        _remove(self._volume / STAGED)
        _run("cp", "-a", "--sparse=always", f"{self._volume}/.", _DISK)

    def keep_a_copy(self) -> None:
        """Of the volume as it is, for ``roll_back``. Links suffice, since no file of it is ever written to again."""
        self._copy = self._volume.with_name(f"{self._volume.name}.before-power-loss")
        _remove(self._copy)
        _run("cp", "-al", self._volume, self._copy)

    def sync(self) -> None:
        """With the canary's synced file. Just before the cut, its journal commit would change what the server loses."""
        with _opened(_DISK) as root:
            self._require_own(root)
            _call("syncfs", root)
            with _opened(_DISK / _SYNCED, os.O_WRONLY | os.O_CREAT) as file:
                os.write(file, self._canary)
                os.fsync(file)
            os.fsync(root)

    def _users(self) -> Iterator[int]:
        """A handle on each process that has this file system at the server's path, the eldest first."""
        device = self._own_device()
        for pid in sorted(int(each.name) for each in Path("/proc").iterdir() if each.name.isdigit()):
            with suppress(OSError), ExitStack() as opened:
                handle = os.pidfd_open(pid)  # before the look: its number may be given to another process
                opened.callback(os.close, handle)
                if pid != os.getpid() and Path(f"/proc/{pid}/root{self._path}").stat().st_dev == device:
                    yield handle

    def arm(self) -> None:
        """Writes the canary's other file, which is not synced."""
        if not list(self._users()):
            raise RefusalError(f"no process has sim's disk at {self._path}")
        (_DISK / _UNSYNCED).write_bytes(self._canary)

    def _kill_users(self) -> None:
        def kill() -> bool:
            found = False
            for handle in self._users():
                found = True
                with suppress(ProcessLookupError):
                    signal.pidfd_send_signal(handle, signal.SIGKILL)
            return not found

        _wait(kill, "the server's processes had not ended")

    def cut(self) -> None:
        """The server dies first, so it sees no I/O error. Then the page cache and the open transaction are dropped."""
        self._kill_users()
        with _opened(_DISK) as root:
            self._require_own(root)
            fcntl.ioctl(root, _EXT4_IOC_SHUTDOWN, _NO_LOG_FLUSH)

    def _is_unmounted(self) -> bool:
        try:
            with _opened(self._device, os.O_RDONLY | os.O_EXCL):
                return True
        except OSError as error:
            if error.errno != errno.EBUSY:
                raise
            return False

    def recover(self) -> dict[str, Any]:
        """Mounts it again, as the next boot would, and copies what is left to beside the volume's own files."""
        with _opened(_DISK) as root:
            self._require_own(root)
        _call("umount2", bytes(_DISK), 0)
        _wait(self._is_unmounted, "the disk was still mounted")
        self._mount()
        kept = {name: (_DISK / name).exists() and (_DISK / name).read_bytes() == self._canary for name in _CANARIES}
        for name in _CANARIES:
            _remove(_DISK / name)
        _run("cp", "-a", "--sparse=always", f"{_DISK}/.", self._volume / STAGED)
        return {"synced_kept": kept[_SYNCED], "unsynced_kept": kept[_UNSYNCED]}

    def commit(self) -> None:
        """This is the first change to the volume, and only renames: an interrupted drill leaves it as it was before."""
        move_into(self._volume / STAGED, self._volume)

    def roll_back(self) -> None:
        """While the server does not run."""
        if self._copy:
            move_into(self._copy, self._volume)

    def close(self) -> None:
        """A server that still runs on this disk is killed, so that it restarts on its volume."""
        if self._loop >= 0:
            self.uncover()
            self._kill_users()
            for each in filter(None, (self._volume / STAGED, self._copy)):
                _remove(each)


def main() -> None:
    disk = Disk(*sys.argv[1:])
    try:
        for line in sys.stdin:
            request = json.loads(line)
            try:
                answer = getattr(disk, request.pop("op"))(**request) or {}
            except (OSError, RefusalError) as error:
                answer = {"error": str(error)}
            sys.stdout.write(json.dumps(answer) + "\n")
            sys.stdout.flush()
    finally:
        disk.close()


if __name__ == "__main__":
    main()
