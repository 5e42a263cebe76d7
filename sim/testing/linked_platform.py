"""``sim.platform``, and the platform that a test gets: a proxy for the one in its agent."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any

from sim.errors import BadInput
from sim.testing import QUICK, RESTART
from sim.testing.answers import CommandResult, WriteCounts
from sim.testing.faults import LinkedFaults
from sim.testing.link import AgentLink, outside_of_tests
from sim.testing.platform import Platform, Service

if TYPE_CHECKING:
    from sim.support.wording import Say
    from sim.testing.counting import Pace
    from sim.topology.plan.model import ServerKind

__tracebackhide__ = True  # pytest then ends a traceback at the test's own line


class LinkedPlatform(Platform):
    """What a test gets: its agent has the stack, and does the work."""

    def __init__(self, link: AgentLink, name: str, servers: tuple[str, ...], baseline: str = "") -> None:
        self._baseline = baseline
        self._link = link
        self._name = name
        self._servers = servers
        self._answers: dict[tuple[str, str], Any] = {}
        self.faults = LinkedFaults(link, name)

    @property
    def name(self) -> str:
        """For the command line: ``sim status --stack NAME``."""
        return self._name

    @property
    def servers(self) -> tuple[str, ...]:
        return self._servers

    def service(self, name: str) -> Service:
        """By its key (``orders``) or its deployment's name. Raises BadInput when this stack lacks what it uses."""
        return Service(*self._look_up("service", name))

    def reset(self, *, restart: bool = False) -> None:
        """Heal all faults; put data, messages and definitions back. Raises RigError when something is left."""
        self._link.call("reset", self._name, self._baseline, RESTART if restart else QUICK)

    def _operator(self, kind: ServerKind) -> Mapping[str, str]:
        variables: Mapping[str, str] = self._look_up("operator", kind)
        return variables

    def _counting_on(self, server: str, pace: Pace) -> _LinkedCounting:
        return _LinkedCounting(self._link, self._name, server, pace)

    def _connect(self, source: str, target: str, port: int | str | None, timeout_s: float) -> str:
        return str(self._link.call("connect", self._name, source, target, port, timeout_s))

    def _run(self, pod: str, words: Sequence[str], timeout_s: float, container: str) -> CommandResult:
        return CommandResult(*self._link.call("run", self._name, pod, words, timeout_s, container))

    def _logs_of_test(self, name: str, since_start: bool, until: str, timeout_s: float, container: str) -> str:
        return str(self._link.call("logs", self._name, name, bool(since_start), until, timeout_s, container))

    def _look_up(self, operation: str, name: str) -> Any:
        """The last answer serves where no agent runs: in a forked child, and after the ``with`` block.

        It also serves while the agent heals a fault, or a test's writer would wait for that, and measure it.
        """
        if (self._link.running and not self._link.busy) or (operation, name) not in self._answers:
            self._answers[operation, name] = self._link.call(operation, self._name, name)
        return self._answers[operation, name]


class _LinkedCounting:
    """A :class:`.counting.Counting` in the agent, which has the drivers."""

    def __init__(self, link: AgentLink, stack_id: str, server: str, pace: Pace) -> None:
        self._link, self._stack_id, self._server, self._pace = link, stack_id, server, pace
        self._key = f"{id(self):x}"

    def start(self) -> None:
        self._link.call("begin_writes", self._stack_id, self._key, self._server, self._pace)

    def finish(self) -> WriteCounts:
        return WriteCounts(*self._link.call("count_writes", self._key))

    def close(self) -> None:
        self._link.clean_up("end_writes", self._key)


@contextmanager
def platform(
    only: Sequence[str] = (),
    *,
    topology: Path | str | None = None,
    services: bool = False,
    broker_cluster: bool = False,
    say: Say | None = None,
    migrate: Callable[[Platform], object] | None = None,
    manifests: Path | str | Sequence[Path | str] = (),
    images: Mapping[str, str] | None = None,
) -> Iterator[Platform]:
    """Start documented servers, and remove them at the end of the ``with`` block, whichever way it is left.

    ``only`` names services: what these use is started, and your own program takes their place. It may also name
    servers. Without names the whole platform is started. ``services`` starts the named services too, under their
    NetworkPolicies. ``topology`` is a file of your own. ``broker_cluster`` starts every documented RabbitMQ node
    instead of one. ``say`` receives progress messages. ``migrate`` is called with the platform before the block, and
    ``reset`` restores what it leaves; its exception reaches you.

    ``manifests`` names a deployment of ``sim.toml``, or paths. Those start instead, as with ``sim up``; ``images`` is
    then its ``--image``. Without any argument, the project's default deployment starts, if it has one.

    Raises BadInput for a name that the document does not have, before anything is started.
    """
    if isinstance(only, str):
        raise BadInput(f"only={only!r} is one name.", next_step=f"only=[{only!r}]")
    if migrate is not None and not callable(migrate):
        raise BadInput(f"migrate={migrate!r} is not a function.", next_step="a function that takes the platform")
    paths = [str(manifests)] if isinstance(manifests, str | os.PathLike) else list(map(str, manifests))
    is_documented = only or topology or services or broker_cluster
    link = outside_of_tests(os.environ)
    try:
        if not (paths or is_documented):
            paths = link.call("default_deployment", str(Path.cwd()))
        if is_documented if paths else images:
            raise BadInput("manifests and images do not go with the documented platform's arguments.")
        path = None if topology is None else str(topology)
        if paths:
            stack = link.call("start_manifests", paths, dict(images or {}), say=say)
        else:
            stack = link.call("start", tuple(only), path, bool(services), bool(broker_cluster), say=say)
        started = LinkedPlatform(link, *stack)
        if migrate is not None:
            try:
                migrate(started)
            except Exception as error:
                error.add_note("The migration of sim.platform failed, and its servers are removed.")
                raise
            link.call("adopt_contents", started.name, "")
        yield started
    finally:
        link.close()
