"""Tells which files have changed, once an editor or a checkout has finished with them."""

from __future__ import annotations

import os
import re
import time
from collections.abc import Callable, Collection, Generator, Iterable
from contextlib import suppress
from pathlib import Path
from typing import Self

import watchfiles

from sim.errors import RigError

_TICK_MS = 100
_MANY_FILES = 20
_PAUSE_OF_A_CHECKOUT_S = 1.0
_MAX_SETTLING_S = 30.0
_OF_EDITORS = re.compile(r".*(?:~|\.sw[a-px]|\.tmp|___jb_\w+___)|\.#.*|#.*#|4913|\.goutputstream-.*|\.DS_Store")
_NEVER_SOURCE = frozenset({".git", ".hg", ".idea", "__pycache__"})


def with_content(paths: Iterable[Path]) -> set[Path]:
    """Returns them with all that is in those that are folders, except what an editor, Git or Python keeps there."""
    found = set(paths)
    for top in [path for path in found if not path.is_symlink() and found.isdisjoint(path.parents)]:
        for parent, folders, files in os.walk(top):
            folders[:] = set(folders) - _NEVER_SOURCE
            found.update(Path(parent, name) for name in (*folders, *files) if not _OF_EDITORS.fullmatch(name))
    return found


class FileWatcher:
    """Watches files, and folders with all below them, from the start of its ``with`` block. They need not exist."""

    def __init__(self, roots: Collection[Path], is_ignored: Callable[[Path], bool] = lambda _path: False) -> None:
        self._roots = {root.resolve() for root in roots}
        self._is_ignored = is_ignored
        self._seen: dict[Path, object] = {}
        self._events: Generator[set[tuple[watchfiles.Change, str]]] | None = None
        self._pending: set[Path] = set()
        self._existing: set[Path] = set()

    def __enter__(self) -> Self:
        self.watch(self._roots)
        return self

    def watch(self, roots: Collection[Path]) -> None:
        """Goes on with other roots. What has changed until now is not lost."""
        self._pending |= self._tick() if self._seen else set()
        self._roots = {root.resolve() for root in roots}
        self._existing |= set(filter(os.path.lexists, with_content(self._roots)))
        self._pending |= self._subscribe()

    def __exit__(self, *_: object) -> None:
        if self._events:
            self._events.close()

    def changes(self) -> set[Path]:
        """Returns what has changed since the last call; empty after a moment without a change. Raises RigError."""
        changed, self._pending = self._wanted(self._pending) | self._tick(), set()
        began_s = last_s = time.monotonic()
        while changed and time.monotonic() - began_s < _MAX_SETTLING_S:
            if more := self._tick():
                changed |= more
                last_s = time.monotonic()
            elif len(changed) < _MANY_FILES or time.monotonic() - last_s > _PAUSE_OF_A_CHECKOUT_S:
                break
        # The kernel reports nothing of what is in a folder that was moved here.
        changed |= self._wanted(with_content(changed))
        present = set(filter(os.path.lexists, changed))
        deleted = (changed - present) & self._existing  # any other has come and gone, as a temporary file does
        if deleted:  # nor of what was in one that was moved away
            deleted |= self._wanted(path for path in self._existing if not deleted.isdisjoint(path.parents))
        self._existing |= present
        self._existing -= deleted
        return present | deleted

    def has_changes(self) -> bool:
        """Takes a moment, and leaves them for :meth:`changes`."""
        self._pending |= self._tick()
        return bool(self._wanted(self._pending))

    def _wanted(self, paths: Iterable[Path]) -> set[Path]:
        own = (path for path in paths if _NEVER_SOURCE.isdisjoint(path.parts) and not _OF_EDITORS.fullmatch(path.name))
        return {path for path in own if not self._is_ignored(path)}

    def _tick(self) -> set[Path]:
        """The kernel forgets a root that is deleted or replaced, so the roots themselves are looked at each time."""
        changed = self._next_events()
        replaced = {root for root in self._roots if _identity(root) != self._seen[root]}
        if replaced or not changed.isdisjoint(self._roots):
            changed |= replaced | self._subscribe()
        return self._wanted(changed)

    def _subscribe(self) -> set[Path]:
        """Returns the changes of the first moment: the library subscribes only when it is first asked."""
        self.__exit__()
        self._seen = {root: _identity(root) for root in self._roots}
        folders = [root for root in self._roots if root.is_dir()]
        self._events = None
        if folders:
            self._events = watchfiles.watch(
                *folders,
                watch_filter=None,
                debounce=_TICK_MS,
                step=_TICK_MS // 2,
                rust_timeout=_TICK_MS,
                yield_on_timeout=True,
                ignore_permission_denied=True,
            )
        return self._next_events()

    def _next_events(self) -> set[Path]:
        if self._events is None:
            time.sleep(_TICK_MS / 1000)
            return set()
        try:
            return {Path(path) for _, path in next(self._events, ())}
        except FileNotFoundError:  # deleted at this moment
            return set(self._roots)
        except OSError as error:
            hint = "raise fs.inotify.max_user_watches, or set WATCHFILES_FORCE_POLLING=1"
            raise RigError("The files cannot be watched.", evidence=str(error), next_step=hint) from error


def _identity(root: Path) -> object:
    with suppress(OSError):
        status = root.stat()
        return status.st_ino if root.is_dir() else (status.st_ino, status.st_mtime_ns, status.st_size)
    return None
