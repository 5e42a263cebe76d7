"""A long game day, played in rounds so that memory and disk space do not grow with its length.

Each round is judged when it ends, and then its data is removed. The history keeps a summary of every round, and all
observations of the last round and of the first few that did not pass.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from functools import partial

from sim.checks import operations as ops
from sim.documented.backup.manifest import Manifest
from sim.documented.servers.mysql_cluster.plan import ROUTER_KIND
from sim.errors import Refused
from sim.history import Outcome
from sim.scenario import Evidence, ScenarioContext
from sim.verdict import Status, Verdict

from ...recovery.backups import own_backups
from ...recovery.mysql_ledger import cluster_of
from ..checks.game_day_rounds import judge_round, summary_of
from .game_day_clusters import cluster_ledgers, cluster_writes, restart_lost_members
from .game_day_footprint import footprint, release_freed_memory, restart_databases, return_large_blocks_at_once
from .game_day_round import Pace, Targets, play_round

_ROUND_MINUTES = 5.0
_SHORTEST_ROUND_MINUTES = 1.0
_AFTER_AN_ERROR_S = 30.0
"""The shortest time for a round that breaks off, so that a broken stack cannot fill the history."""
_MOST_KEPT = 3
"""Rounds that are kept in full, of those that failed and again of those that were UNKNOWN."""
_RESET_ATTEMPTS = 2
_TRY_LATER = frozenset({"429", "504"})
"""The gateway's answers to too many requests and after a time-out, which a busy machine can cause."""
_RESTART_DEADLINE_S = 300.0
"""Within hours a machine is busy at times; a broker node then took 105 s to start."""
_CALM = Pace(
    messages_per_s=5.0,
    read_per_s=4.5,
    writes_per_s={
        ops.ROW: 4.0,
        ops.ENTRY: 4.0,
        ops.OBJECT: 1.0,
        ops.CLUSTER_ROW: 2.0,
        ops.CLUSTER_ENTRY: 2.0,
        ops.CLUSTER_OBJECT: 0.5,
    },
    writers=1,
    between_faults_s=(8.0, 16.0),
    between_orders_s=4.0,
    watches_broker=False,
)


def play_in_rounds(context: ScenarioContext, minutes: float, round_minutes: float = _ROUND_MINUTES) -> None:
    """The last round is played to its end, so the game takes a little longer than ``minutes``."""
    return_large_blocks_at_once()
    if context.reset is not None:
        restart_databases(context, _RESTART_DEADLINE_S)
    began_s = context.clock.now_s()
    verdicts: Counter[Status] = Counter()

    def minutes_left() -> float:
        return minutes - (context.clock.now_s() - began_s) / 60

    queues: list[str] = []
    is_last = False
    while not is_last:
        number, scratch = verdicts.total() + 1, context.history.scratch()
        lasts_minutes = min(round_minutes, max(minutes_left(), _SHORTEST_ROUND_MINUTES))
        targets = Targets.of(replace(context, history=scratch), _RESTART_DEADLINE_S)
        verdict = _judged_round(targets, number, lasts_minutes)
        verdicts[verdict.status] += 1
        # A deletion during a fault can leave a queue without members, which no reset can count. A second one works.
        delete = context.servers.broker().delete_queue
        queues = [queue for queue in (*queues, targets.queue) if _error_of(partial(delete, queue))]
        untidy = _tidy_up(context)
        is_last = minutes_left() <= 0
        if is_last or (verdict.status is not Status.PASS and verdicts[verdict.status] <= _MOST_KEPT):
            context.history.archive(scratch)
        del scratch, targets
        release_freed_memory()
        summary = {**summary_of(verdict), **footprint(context)}
        context.record(ops.ROUND_SUMMARY, "", Outcome.OK, number=number, untidy=untidy, **summary)
        context.history.flush()
    context.record(
        ops.GAME_END,
        "",
        Outcome.OK,
        rounds=verdicts.total(),
        played=round(minutes - minutes_left(), 3),
        resets=context.reset is not None,
    )


def _judged_round(targets: Targets, number: int, minutes: float) -> Verdict:
    context = targets.context
    takes_backup = context.topology.backups is not None
    began_s = context.clock.now_s() - context.origin_s
    context.record(
        ops.ROUND_START, "", Outcome.OK, number=number, clusters=list(cluster_writes(context)), backup=takes_backup
    )
    try:
        _play(targets, minutes, takes_backup=takes_backup)
    except Exception as error:  # noqa: BLE001 - one bad round must not end a game of hours
        # A server that refuses what had to work has failed; any other error may be the rig's.
        refused = isinstance(error, Refused) and error.code not in _TRY_LATER
        context.record(ops.GAME, "", Outcome.FAILED, message=f"{type(error).__name__}: {error}", refused=refused)
        context.clock.sleep_s(_AFTER_AN_ERROR_S)
    images = {server.image.component: server.image for server in context.plan.servers}
    context.meter.catch_up()
    contention = context.meter.since(began_s)
    return judge_round(Evidence(tuple(context.history), context.topology, context.plan.environment, images, contention))


def _play(targets: Targets, minutes: float, *, takes_backup: bool) -> None:
    """All databases are backed up while a broker node is down; the one with the ledger is restored afterwards."""
    context = targets.context
    with ExitStack() as cleanup:
        additions = cleanup.enter_context(cluster_ledgers(context))
        if not takes_backup:
            play_round(targets, _CALM, minutes, additions)
            return
        backups = cleanup.enter_context(own_backups(context))
        taken: list[Manifest] = []

        def back_up() -> None:
            taken.append(backups.take(*(server.name for server in context.plan.of_kind("mysql"))))

        play_round(targets, _CALM, minutes, replace(additions, during_last_fault=back_up))
        backups.restore(taken[0], targets.table)


def _tidy_up(context: ScenarioContext) -> list[str]:
    """Remove orders, accounts and binary logs, unless the stack is the user's. Returns what went wrong."""
    if context.reset is None:
        return []
    problems = [_error_of(partial(restart_lost_members, context))]
    for _ in range(_RESET_ATTEMPTS):
        if not (not_fresh := _error_of(context.reset)):
            break
    problems.append(not_fresh)
    problems += [_error_of(context.servers.dump_client(s.name).expire_logs) for s in context.plan.of_kind("mysql")]
    if context.plan.of_kind(ROUTER_KIND):
        problems.append(_error_of(partial(_expire_cluster_logs, context)))
    return [problem for problem in problems if problem]


def _expire_cluster_logs(context: ScenarioContext) -> str:
    cluster = cluster_of(context)
    if not cluster.is_complete():
        return f"{cluster.name} lacks a node, which may still need the binary logs"
    cluster.expire_logs()
    return ""


def _error_of(step: Callable[[], str | None]) -> str:
    """What the step raised or returned as its problem; empty if nothing."""
    try:
        return step() or ""
    except Exception as error:  # noqa: BLE001 - one bad round must not end a game of hours
        return f"{type(error).__name__}: {error}"
