"""Gives each test of a pytest session its turn on the shared stack."""

from __future__ import annotations

import os
import traceback
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from functools import cached_property
from typing import Any

import pytest

from sim.errors import BadInput, SimError
from sim.testing import CAVEAT, RESETS, RESTART
from sim.testing.link import outside_of_tests
from sim.testing.linked_platform import LinkedPlatform
from sim.testing.platform import NO_RESTART, Platform

_AFTER_A_QUICK_RESET = (
    "A test failed after a quick reset, which leaves the applications their memory. To restart them,"
    ' set sim_reset = restart, or mark the test with reset="restart".'
)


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
        self._stack_in_use = ""
        # The next run on a kept stack migrates again, because the migration may have changed.
        run_id = getattr(config, "workerinput", {}).get("testrunuid", "").encode() or os.urandom(16)
        self._baseline = run_id.hex() if config.hook.pytest_sim_migrate.get_hookimpls() else ""
        self._run = run_id.hex()
        self._has_warned = self._was_quick = False

    @cached_property
    def _manifests(self) -> dict[str, object] | None:
        """The keeper's ``OwnManifests``; None for the documented platform. Raises SimError."""
        config = self._session.config
        paths, stack = config.getini("sim_manifests"), config.getoption("--sim-stack")
        if not (paths or stack or config.getini("sim_topology")):
            paths = self._link.call("default_deployment", str(config.rootpath))
        lines = (line.partition("=") for line in config.getini("sim_images"))
        images = {name.strip(): image.strip() for name, _, image in lines}
        own = {"root": str(config.rootpath), "paths": paths, "images": images, "stack": stack, "run": self._run}
        return own if paths or stack else None

    @contextmanager
    def turn(self, item: pytest.Item) -> Iterator[Platform]:
        """A failure has the message only: a traceback through sim would not help the user."""
        try:
            try:
                how = self._reset_for(item)
                name, servers = self._join(item)
                unmigrated = self._link.call("begin_turn", self._baseline, how)
                self._note_reset(item, name)
                if unmigrated is not None:
                    self._migrate(LinkedPlatform(self._link, name, servers), unmigrated)
                self._stack_in_use = name
                yield LinkedPlatform(self._link, name, servers, self._baseline)
            finally:
                self._stack_in_use = ""
                self._link.clean_up("end_turn")
        except SimError as error:
            raise pytest.fail.Exception(str(error), pytrace=False) from None

    def _reset_for(self, item: pytest.Item) -> str:
        marks = (mark for mark in item.iter_markers(self._mark_name) if "reset" in mark.kwargs)
        how = next((mark.kwargs["reset"] for mark in marks), item.config.getini("sim_reset"))
        if how not in RESETS:
            raise BadInput(
                f"A sim mark has no reset={how!r}.", next_step=", ".join(f"reset={each!r}" for each in RESETS)
            )
        if how == RESTART and self._manifests is None:
            raise BadInput(NO_RESTART)
        return str(how)

    def _note_reset(self, item: pytest.Item, stack_id: str) -> None:
        self._was_quick, notes = self._link.call("last_reset", stack_id) if self._manifests else (False, [])
        for note in notes:
            item.add_report_section("setup", CAVEAT, note)

    def _migrate(self, platform: Platform, services: tuple[str, ...]) -> None:
        try:
            self._session.config.hook.pytest_sim_migrate(platform=platform, services=services)
        except (Exception, SystemExit, pytest.fail.Exception) as error:  # noqa: BLE001 - the agent raises it again
            reason = "".join(traceback.format_exception_only(error))
            self._link.call("fail_migration", platform.name, self._baseline, reason, _users_traceback(error))
        self._link.call("adopt_contents", platform.name, self._baseline)

    def log_sections(self) -> list[tuple[str, str]]:
        """Titles and texts for the report of the test whose turn it is: what each server has logged meanwhile."""
        if not self._stack_in_use:
            return []
        try:
            logs = self._link.call("logs_of_turn", self._stack_in_use)
        except Exception as error:  # noqa: BLE001 - raised in a report's hook, it would end the whole run
            return [("Captured server logs", f"They could not be read: {error}")]
        sections = [(f"Captured log of {server}", log) for server, log in logs.items()]
        sections = sections or [("Captured server logs", "No server logged anything during this test.")]
        return [*sections, (CAVEAT, _AFTER_A_QUICK_RESET)] if self._was_quick else sections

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
        mark = own and (own.args, dict(own.kwargs))
        if self._manifests is None:
            self._warn_once(item, "hint_at_manifests", self._settings)
            return self._link.call("join", mark, self._marks, self._settings)
        name, servers = self._link.call("join_manifests", mark, self._marks, self._manifests)
        self._warn_once(item, "caveats", name, item.config.getini("sim_reset"))
        return name, servers

    def _warn_once(self, item: pytest.Item, operation: str, *arguments: object) -> None:
        for caveat in () if self._has_warned else self._link.call(operation, *arguments):
            item.add_report_section("setup", CAVEAT, caveat)
        self._has_warned = True


def beyond_checkpoints(stack_id: str) -> list[str]:
    """Says what a checkpoint of that stack would lack. Whatever fails here fails the first test, too."""
    with closing(outside_of_tests(os.environ)) as link, suppress(SimError):
        return list(link.call("beyond_checkpoints", stack_id))
    return []


def _users_traceback(error: BaseException) -> str:
    """The traceback from the hook's own frame on."""
    frames = error.__traceback__
    while frames and frames.tb_frame.f_globals.get("__name__", "").startswith((__name__, "pluggy.")):
        frames = frames.tb_next
    return "".join(traceback.format_exception(type(error), error, frames)).rstrip()
