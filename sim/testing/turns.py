"""Gives each test of a pytest session its turn on the shared stack."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

import pytest

from sim.errors import SimError
from sim.testing.link import outside_of_tests
from sim.testing.platform import LinkedPlatform, Platform


class Turns:
    """Made before the first test runs. It starts nothing until a test asks."""

    def __init__(self, session: pytest.Session, mark_name: str) -> None:
        self._session = session
        self._mark_name = mark_name
        self._link = outside_of_tests(os.environ)
        self._marks: list[tuple[Any, ...]] | None = None
        config = session.config
        folders = str(config.invocation_params.dir), str(config.rootpath)
        self._settings = (*folders, str(config.getini("sim_topology")), config.getoption("--sim-keep"))

    @contextmanager
    def turn(self, item: pytest.Item) -> Iterator[Platform]:
        """A failure has the message only: a traceback through sim would not help the user."""
        try:
            try:
                name, servers = self._join(item)
                self._link.call("begin_turn")
                yield LinkedPlatform(self._link, name, servers)
            finally:
                self._link.clean_up("end_turn")
        except SimError as error:
            raise pytest.fail.Exception(str(error), pytrace=False) from None

    def hold(self, item: pytest.Item) -> None:
        """Keeps the stack up for a test that runs in another process, which reports what goes wrong."""
        with suppress(SimError):
            self._join(item)

    def close(self) -> None:
        with suppress(SimError):  # an agent that was killed has left the stack, too
            self._link.close()

    def _join(self, item: pytest.Item) -> Any:
        if self._marks is None:
            marks = (mark for each in self._session.items for mark in each.iter_markers(self._mark_name))
            self._marks = list({repr(mark): (mark.args, dict(mark.kwargs)) for mark in marks}.values())
        own = item.get_closest_marker(self._mark_name)
        self._link.replace_ended()
        return self._link.call("join", own and (own.args, dict(own.kwargs)), self._marks, self._settings)
