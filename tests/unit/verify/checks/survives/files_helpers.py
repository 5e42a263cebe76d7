"""Histories of an application's files around a new pod."""

from __future__ import annotations

from dataclasses import asdict

from sim.servers.discovered.usage import DataPlace, Location, LocationRole
from sim.verify.checks.survives.data.files import judge_files
from sim.verify.events import operations as ops
from sim.verify.events.drill_facts import DrillFacts
from sim.verify.observers.storage.kept_files import KeptFiles
from sim.verify.observers.turn_observer import Disturbance
from tests.unit.samples.pod_files_sample import Later, Pods, sqlite, web
from tests.unit.samples.verifications.verify_live_sample import (
    Object,
    seen,
    subject,
)

EMPTY, FILLED = {"/data/shop.db": sqlite(orders=[])}, {"/data/shop.db": Later(sqlite(orders=["a", "b"]))}
ORDERS = Location("table", "/data/shop.db", LocationRole.STORED, "orders")


def replaced(manifest: Object, old: dict, new: dict, *history, after=(), pods: Pods | None = None):
    pods = pods or Pods(manifest)
    pods.files = {"old": old}
    for observation in history:
        pods.recorder.history.append(observation)
    turn = Disturbance(pods.recorder, DrillFacts("its pod was deleted"), [pods.workload])
    observer = KeptFiles(pods)
    observer.before_fault(turn)
    pods.files = {"new": new}
    observer.after_fault(turn, down=())
    return list(judge_files([*pods.recorder.history, *after], pods.inventory))


def journey(location: Location):
    return seen(ops.JOURNEY, "Journey order", stores=[asdict(DataPlace(subject(web(None)), location))])
