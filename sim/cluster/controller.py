"""A control loop: whenever something it watches has changed, it brings everything it is responsible for up to date."""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable, Sequence

from sim.cluster.cache import Store
from sim.errors import SimError

_RETRY_S = 1.0
_log = logging.getLogger(__name__)


class Controller:
    """Calls ``reconcile`` on a thread of its own: once all stores have synced, after changes, and again after an error.

    Changes within ``gather_s`` lead to one call. With ``resync_s`` it is also called that often without a change.
    """

    def __init__(
        self,
        name: str,
        reconcile: Callable[[], None],
        stores: Sequence[Store],
        *,
        gather_s: float = 0.05,
        resync_s: float | None = None,
    ) -> None:
        self._name = name
        self._reconcile = reconcile
        self._stores = stores
        self._gather_s = gather_s
        self._resync_s = resync_s
        self._changed = threading.Event()

    def start(self, stopping: threading.Event) -> None:
        for store in self._stores:
            store.on_change(self.wake)
        threading.Thread(target=self._loop, args=(stopping,), name=self._name, daemon=True).start()

    def wake(self) -> None:
        self._changed.set()

    def _loop(self, stopping: threading.Event) -> None:
        for store in self._stores:
            store.synced.wait()
        while not stopping.is_set():
            self._changed.clear()
            self._changed.wait(self._resync_s if self._reconciled() else _RETRY_S)
            stopping.wait(self._gather_s)

    def _reconciled(self) -> bool:
        try:
            self._reconcile()
        except SimError as error:
            _log.warning("%s: %s %s", self._name, error.what, error.evidence)
        except Exception:  # noqa: BLE001 - one odd object must not end the loop for all others
            _log.exception("%s failed", self._name)
        else:
            return True
        return False
