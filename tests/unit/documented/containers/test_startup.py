"""Starting the servers of a stack, with a container engine in memory and a virtual clock."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from dataclasses import dataclass, field, replace
from typing import Any

import pytest

from sim.documented.containers.startup import CREATORS, Phase, Starter
from sim.errors import NotReady, RigError
from sim.scenario import ServerState
from sim.servers.endpoint import Probe
from sim.topology.plan.model import Plan, ServerSpec
from tests.unit.documented.containers.startup_helpers import VirtualClock
from tests.unit.samples.steady_starter import Creations, SteadyStarter
from tests.unit.samples.topologies.plan_sample import plan, server


@dataclass
class FakeBackend:
    """An engine in memory. ``ready_after_s``: server → seconds from its creation; others never get ready."""

    clock: VirtualClock
    ready_after_s: Mapping[str, float] = field(default_factory=dict)
    on_create: Callable[[ServerSpec], None] = lambda _: None
    exits: dict[str, ServerState] = field(default_factory=dict)
    created: dict[str, float] = field(default_factory=dict)
    prepared: list[str] = field(default_factory=list)
    finished: list[str] = field(default_factory=list)
    progress: list[tuple[str, Phase]] = field(default_factory=list)
    last_lines: Mapping[str, str] = field(default_factory=dict)
    killed: list[str] = field(default_factory=list)
    ready_at_kill: tuple[str, ...] = ()
    ready_after_restart_s: float = float("inf")
    keeps_exiting: bool = False

    def prepare(self, server: ServerSpec) -> None:
        self.prepared.append(server.name)

    def create(self, server: ServerSpec) -> None:
        self.on_create(server)
        self.created[server.name] = self.clock.now_s()

    def kill(self, server: str) -> None:
        self.killed.append(server)
        self.ready_at_kill = tuple(self.finished)

    def start(self, server: str) -> None:
        self.created[server] = self.clock.now_s()
        if not self.keeps_exiting:
            self.exits.pop(server, None)
        self.ready_after_s = {**self.ready_after_s, server: self.ready_after_restart_s}

    def states(self) -> Mapping[str, str]:
        return {name: self.state(name).state for name in list(self.created)}

    def state(self, server: str) -> ServerState:
        return self.exits.get(server, ServerState("running"))

    def logs(self, server: str, tail: int | str = "all") -> str:
        assert isinstance(tail, int)
        return "".join(f"{server} line {n}\n" for n in range(100)) + self.last_lines.get(server, "")

    def probe_of(self, server: ServerSpec) -> Probe:
        def probe() -> str | None:
            age_s = self.clock.now_s() - self.created[server.name]
            return None if age_s >= self.ready_after_s.get(server.name, float("inf")) else "connection refused"

        return probe

    def server(self, name: str, phase: Phase, elapsed_s: float) -> None:
        assert elapsed_s >= 0
        self.progress.append((name, phase))

    def finish(self, server: ServerSpec) -> None:
        self.finished.append(server.name)

    def starter(self) -> Starter:
        return SteadyStarter(self, self.clock, self.probe_of, self.finish, self, _created=Creations())


def _plan_of(*servers: ServerSpec) -> Plan:
    return replace(plan(only=("redis",)), servers=servers)


def _backend(**ready_after_s: float) -> FakeBackend:
    return FakeBackend(VirtualClock(), ready_after_s)


def test_spans_have_the_times_of_creation_start_and_readiness() -> None:
    backend = _backend(a=3.0, b=1.0)
    spans = backend.starter().start_all(_plan_of(server("a"), server("b")))
    assert [s.server for s in spans] == ["a", "b"]
    assert all(0 <= s.create_s <= s.start_s <= s.ready_s for s in spans)
    assert 3.0 <= spans[0].ready_s < 4.0
    assert 1.0 <= spans[1].ready_s < 2.0
    assert backend.finished == ["b", "a"]


def test_progress_is_reported_as_creating_starting_and_ready() -> None:
    backend = _backend(a=0.5)
    backend.starter().start_all(_plan_of(server("a")))
    assert backend.progress == [("a", "creating"), ("a", "starting"), ("a", "ready")]


def test_slow_server_is_probed_less_and_less_often() -> None:
    """Probes take CPU time from starting servers. Readiness is still noticed within a twentieth of the time waited."""
    backend = _backend(a=20.0)
    probed_at_s: list[float] = []
    probe_of = backend.probe_of

    def counted(spec: ServerSpec) -> Probe:
        probe = probe_of(spec)
        return lambda: (probed_at_s.append(backend.clock.now_s()), probe())[1]

    backend.probe_of = counted  # type: ignore[method-assign]
    (span,) = backend.starter().start_all(_plan_of(server("a")))
    assert len(probed_at_s) < 80
    assert span.ready_s < 21.5


_CRASHED_IMPORT = "[error] <0.566.0>    {worker_pool_worker,start_link,[definition_import_pool]}},\n"
_BROKER = replace(server("node"), kind="rabbitmq")


@pytest.mark.parametrize("line", [_CRASHED_IMPORT, "[error] <0.9.0> refused for user 'a': vhost 'shop' is down\n"])
def test_broker_node_whose_import_of_definitions_failed_is_restarted_once_its_peers_are_ready(line: str) -> None:
    backend = FakeBackend(VirtualClock(), {"peer": 30.0}, last_lines={"node": line})
    backend.ready_after_restart_s = 30.0
    backend.starter().start_all(_plan_of(_BROKER, replace(_BROKER, name="peer")))
    assert (backend.killed, backend.ready_at_kill, backend.finished) == (["node"], ("peer",), ["peer", "node"])
    assert [phase for name, phase in backend.progress if name == "node"] == ["creating", "starting", "hung", "ready"]


def test_broker_node_that_hangs_again_is_restarted_only_once() -> None:
    backend = FakeBackend(VirtualClock(), last_lines={"node": _CRASHED_IMPORT})
    with pytest.raises(NotReady):
        backend.starter().start_all(_plan_of(_BROKER))
    assert backend.killed == ["node"]


def test_broker_node_that_is_only_slow_is_not_restarted() -> None:
    started = "[info] <0.216.0> Starting worker pool 'definition_import_pool' with 1 processes in it\n"
    backend = FakeBackend(VirtualClock(), {"node": 40.0}, last_lines={"node": started})
    backend.starter().start_all(_plan_of(_BROKER))
    assert backend.killed == []


_LOST_RACE = (
    "[notice] <0.44.0> Application rabbit exited with reason: {{killed,{gen_statem,call,"
    "[rabbit_ff_controller,refresh_after_app_load,infinity]}},{rabbit,start,[normal,[]]}}\n"
)


def _exited_node(last_line: str, *, keeps_exiting: bool = False) -> FakeBackend:
    backend = FakeBackend(VirtualClock(), exits={"node": ServerState("exited", 0)}, last_lines={"node": last_line})
    backend.ready_after_restart_s, backend.keeps_exiting = 10.0, keeps_exiting
    return backend


def test_broker_node_whose_feature_flags_controller_was_killed_starts_again() -> None:
    backend = _exited_node(_LOST_RACE)
    backend.starter().start_all(_plan_of(_BROKER))
    assert [phase for _, phase in backend.progress] == ["creating", "starting", "crashed", "ready"]


def test_broker_node_that_exits_a_second_time_fails() -> None:
    backend = _exited_node(_LOST_RACE, keeps_exiting=True)
    with pytest.raises(NotReady):
        backend.starter().start_all(_plan_of(_BROKER))
    assert [phase for _, phase in backend.progress] == ["creating", "starting", "crashed", "failed"]


def test_broker_node_that_exits_for_another_reason_fails_at_once() -> None:
    backend = _exited_node("[notice] <0.44.0> Application rabbit exited with reason: {invalid_config_file}\n")
    with pytest.raises(NotReady):
        backend.starter().start_all(_plan_of(_BROKER))
    assert [phase for _, phase in backend.progress] == ["creating", "starting", "failed"]


def test_server_is_created_after_its_dependencies_are_ready() -> None:
    backend = _backend(sink=5.0, other=2.0, alerts=1.0)
    spans = backend.starter().start_all(_plan_of(server("sink"), server("other"), server("alerts", "sink", "other")))
    by_name = {s.server: s for s in spans}
    assert by_name["alerts"].create_s >= by_name["sink"].ready_s
    assert by_name["alerts"].ready_s >= 6.0


def test_server_waits_in_its_pod_for_those_of_not_before_that_the_stack_has() -> None:
    backend = _backend(queues=5.0, reader=1.0)
    reader = replace(server("reader"), not_before=("queues", "absent"))
    queues_span, reader_span = backend.starter().start_all(_plan_of(server("queues"), reader))
    assert reader_span.create_s >= queues_span.ready_s
    assert backend.prepared == ["reader"]


_SMALL = tuple(f"s{n}" for n in range(6))


def _created_at_s(backend: FakeBackend, *servers: ServerSpec) -> list[int]:
    """When each of the small servers was created, on one core."""
    spans = replace(backend.starter(), cores=1).start_all(_plan_of(*servers, *map(server, _SMALL)))
    return [round(span.create_s) for span in spans if span.server in _SMALL]


def test_only_a_few_servers_start_beside_a_slow_one_and_the_rest_when_it_is_ready() -> None:
    backend = _backend(slow=3.0, **dict.fromkeys(_SMALL, 2.0))
    assert _created_at_s(backend, server("slow", cost_s=4.0)) == [0, 0, 2, 2, 3, 3]


def test_without_a_slow_server_nobody_waits_for_a_turn() -> None:
    assert _created_at_s(_backend(**dict.fromkeys(_SMALL, 2.0))) == [0] * 6


def test_servers_that_stay_unready_give_up_their_turn() -> None:
    """The nodes of a cluster are ready only when all of them run."""
    backend = _backend(slow=30.0, **dict.fromkeys(_SMALL, 25.0))
    assert _created_at_s(backend, server("slow", cost_s=4.0)) == [0, 0, 10, 10, 20, 20]


def test_long_setup_holds_up_its_dependants_and_its_kind_but_no_other_server() -> None:
    backend, other_is_done = _backend(store=0.0, first=1.0, twin=0.0, other=1.0, client=0.0), threading.Event()

    def set_up(spec: ServerSpec) -> None:
        assert spec.name != "store" or other_is_done.wait(60)
        backend.finish(spec)
        if spec.name == "other":
            other_is_done.set()

    twin = server("twin", "first")
    first = replace(server("first"), kind="mysql")
    servers = (server("store"), first, twin, replace(server("other", "first"), kind="mysql"), server("client", "store"))
    starter = SteadyStarter(backend, backend.clock, backend.probe_of, set_up, backend, _created=Creations())
    starter.waits_for_set_ups = False
    starter.start_all(_plan_of(*servers))
    assert backend.finished[:3] == ["first", "other", "store"]


def test_number_of_servers_created_at_once_is_limited() -> None:
    lock, now, most = threading.Lock(), 0, 0
    all_creators = threading.Barrier(CREATORS)

    def count(_: ServerSpec) -> None:
        nonlocal now, most
        with lock:
            now += 1
            most = max(most, now)
        all_creators.wait(60)
        time.sleep(0.005)
        with lock:
            now -= 1

    names = [f"s{n}" for n in range(3 * CREATORS)]
    backend = FakeBackend(VirtualClock(), dict.fromkeys(names, 0.0), count)
    backend.starter().start_all(_plan_of(*(server(n) for n in names)))
    assert most == CREATORS


def test_failed_creation_cancels_the_servers_not_yet_created() -> None:
    """The other creations that have begun end only when the last has been cancelled."""
    release = threading.Event()

    def break_first(spec: ServerSpec) -> None:
        if spec.name == "s0":
            raise RigError("s0 could not be created.", evidence="no space left on device")
        release.wait(60)

    names = [f"s{n}" for n in range(20)]
    backend = FakeBackend(VirtualClock(), dict.fromkeys(names, 0.0), break_first)
    creations = Creations()
    put = creations.put

    def release_after_the_last(finished: tuple[Any, Future[None]]) -> None:
        put(finished)
        if finished[0].server.name == names[-1]:
            release.set()

    creations.put = release_after_the_last
    with pytest.raises(RigError, match="s0 could not be created"):
        replace(backend.starter(), _created=creations).start_all(_plan_of(*(server(n) for n in names)))
    assert len(backend.created) <= CREATORS
    assert ("s0", "failed") in backend.progress
    assert not any(thread.name.startswith("create") for thread in threading.enumerate()), "nobody creates any more"


def test_server_is_not_created_if_its_dependency_failed() -> None:
    def fail(spec: ServerSpec) -> None:
        raise RigError(f"{spec.name} could not be created.")

    backend = FakeBackend(VirtualClock(), {}, fail)
    with pytest.raises(RigError, match="base"):
        backend.starter().start_all(_plan_of(server("base"), server("top", "base")))
    assert ("top", "creating") not in backend.progress


def test_exited_server_is_an_error_at_once_with_exit_code_log_and_last_probe() -> None:
    backend = _backend(good=0.5)
    backend.exits["bad"] = ServerState("exited", exit_code=1)
    with pytest.raises(NotReady) as caught:
        backend.starter().start_all(_plan_of(server("good"), server("bad", ready_timeout_s=120.0)))
    error = caught.value
    assert (error.server, error.state) == ("bad", "exited, code 1")
    assert error.waited_s < 3
    assert "connection refused" in error.evidence
    assert "bad line 99" in error.evidence
    assert "bad line 50" not in error.evidence, "a tail, not the whole log"
    assert "sim logs bad" in error.next_step


def test_server_killed_for_lack_of_memory_is_an_error_that_names_its_limit() -> None:
    backend = _backend()
    backend.exits["big"] = ServerState("exited", exit_code=137, oom_killed=True)
    spec = server("big")
    with pytest.raises(NotReady) as caught:
        backend.starter().start_all(_plan_of(replace(spec, limits=replace(spec.limits, memory_bytes=256))))
    assert "OOM" in caught.value.state
    assert "256 bytes" in caught.value.next_step


def test_container_removed_during_startup_is_an_error() -> None:
    backend = _backend()
    backend.exits["gone"] = ServerState("missing")
    with pytest.raises(NotReady, match="missing"):
        backend.starter().start_all(_plan_of(server("gone")))


def test_server_that_is_not_ready_by_its_deadline_is_an_error() -> None:
    """Each server has a deadline of its own, which counts from its start."""
    backend = _backend()
    with pytest.raises(NotReady, match=r"slow not ready after 7 s \(running, no progress for 7 s\)") as caught:
        backend.starter().start_all(_plan_of(server("slow", ready_timeout_s=7.0)))
    assert 7.0 < caught.value.waited_s < 7.5
    assert ("slow", "failed") in backend.progress


def _logging(backend: FakeBackend, line_at: Callable[[int], str]) -> None:
    """Every server writes a line a second."""

    def logs(server: str, tail: int | str = "all") -> str:  # noqa: ARG001
        return "\n".join(map(line_at, range(int(backend.clock.now_s() - backend.created[server]))))

    backend.logs = logs  # type: ignore[method-assign]


def test_server_whose_log_advances_may_take_longer_than_its_patience() -> None:
    backend = _backend(slow=20.0)
    _logging(backend, lambda second: f"boot step {'x' * second}")
    (span,) = backend.starter().start_all(_plan_of(server("slow", ready_timeout_s=3.0)))
    assert span.ready_s >= 20.0


def test_a_repeated_line_is_no_progress() -> None:
    backend = _backend()
    _logging(backend, lambda second: f"12:00:{second:02} [{second * 4099:x}0] attempt {second}: connection refused")
    with pytest.raises(NotReady) as caught:
        backend.starter().start_all(_plan_of(server("stuck", ready_timeout_s=7.0)))
    assert caught.value.waited_s < 10


def test_server_that_advances_for_ever_fails_in_the_end() -> None:
    backend = _backend()
    _logging(backend, lambda second: f"boot step {'x' * second}")
    with pytest.raises(NotReady) as caught:
        backend.starter().start_all(_plan_of(server("endless", ready_timeout_s=3.0)))
    assert 30 < caught.value.waited_s < 33


def test_silent_server_may_wait_for_another_that_gets_ready() -> None:
    backend = _backend(first=5.0, second=10.0)
    servers = (server(name, ready_timeout_s=7.0) for name in ("first", "second"))
    assert len(backend.starter().start_all(_plan_of(*servers))) == 2


def test_error_of_the_container_engine_ends_the_startup() -> None:
    backend = _backend(a=5.0)

    def gone() -> Mapping[str, str]:
        raise RigError("The engine does not answer.")

    backend.states = gone  # type: ignore[method-assign]
    with pytest.raises(RigError, match="engine does not answer"):
        backend.starter().start_all(_plan_of(server("a")))


def test_server_whose_setup_fails_is_not_ready_and_ends_the_startup() -> None:
    backend = _backend(store=0.1)

    def refuse(_: ServerSpec) -> None:
        raise RigError("bucket products could not be created")

    with pytest.raises(RigError, match="bucket products"):
        Starter(backend, backend.clock, backend.probe_of, refuse, backend).start_all(_plan_of(server("store")))
    assert ("store", "ready") not in backend.progress


def test_interrupt_ends_the_startup_and_stops_creating() -> None:
    class Interrupting(VirtualClock):
        def sleep_s(self, seconds: float) -> None:
            super().sleep_s(seconds)
            if self.now_s() > 1001.0:
                raise KeyboardInterrupt

    backend = FakeBackend(Interrupting(), {})
    with pytest.raises(KeyboardInterrupt):
        backend.starter().start_all(_plan_of(server("a"), server("b", "a")))
    assert list(backend.created) == ["a"]
    assert not any(thread.name.startswith("create") for thread in threading.enumerate())
