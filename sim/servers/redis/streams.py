"""Reads Redis Streams whose keys begin with one prefix. Names are those of the keys without it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from sim.errors import SimError

_FOLLOW_MS = 500
_AT_ONCE = 1000


class RedisStreams:
    """``ask`` runs one function on a connection and maps its errors."""

    def __init__(self, prefix: str, ask: Callable[[Callable[[Any], Any]], Any]) -> None:
        self._prefix = prefix
        self._ask = ask

    def entries(self, names: Sequence[str], *, since_ms: int = 0) -> Mapping[str, Sequence[Mapping[str, str]]]:
        """The fields of each entry that was added since a Unix time."""

        def work(client: Any) -> Any:
            pipe = client.pipeline(transaction=False)
            for name in names:
                pipe.xrange(f"{self._prefix}{name}", min=since_ms)
            return pipe.execute()

        return {name: [fields for _, fields in found] for name, found in zip(names, self._ask(work), strict=True)}

    def follow(
        self, names: Sequence[str], retry: Callable[[], bool] | None = None
    ) -> Iterator[tuple[str, Mapping[str, str]]]:
        """(name, fields) of each entry that is added after this call, until ``retry`` declines after an error."""
        seconds, microseconds = self._ask(lambda client: client.time())
        now = f"{seconds * 1000 + microseconds // 1000}-0"
        return self._added({f"{self._prefix}{name}": now for name in names}, retry)

    def _added(self, last: dict[str, str], retry: Callable[[], bool] | None) -> Iterator[tuple[str, Mapping[str, str]]]:
        """``last``: key → the id of the newest entry that is known."""
        while True:
            try:
                streams = self._ask(lambda client: client.xread(last, count=_AT_ONCE, block=_FOLLOW_MS))
            except SimError:
                if retry is None:
                    raise
                if retry():
                    continue
                return
            # RESP 2: [[key, [(entry id, fields)]]]
            for key, added in streams or ():
                last[key] = added[-1][0]
                yield from ((key.removeprefix(self._prefix), fields) for _, fields in added)

    def sizes(self, names: Sequence[str]) -> Mapping[str, tuple[int, int]]:
        """Name → (entries, bytes in memory)."""

        def work(client: Any) -> Any:
            pipe = client.pipeline(transaction=False)
            for name in names:
                pipe.xlen(f"{self._prefix}{name}")
                pipe.memory_usage(f"{self._prefix}{name}")
            return pipe.execute()

        replies = self._ask(work)
        return {name: (int(replies[2 * i]), int(replies[2 * i + 1] or 0)) for i, name in enumerate(names)}
