"""A shop in simulated time: a web server, a queue, a worker and a table. The waits of a journey take minutes."""

from __future__ import annotations

import json
import math
from collections import Counter
from contextlib import nullcontext
from dataclasses import asdict, dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from sim.errors import SimError
from sim.history import History, Outcome
from sim.load.journeys.browser import Browser
from sim.load.journeys.session import JourneySession
from sim.load.journeys.trial import try_journey
from sim.result import Result
from sim.servers.discovered.usage import OTHER_JOBS, Backlog, DataPlace, Location, LocationRole
from sim.support.http_messages import HttpResponse
from sim.support.settings.journey_parsing import parse_journeys
from sim.verify.checks.survives.journeys.judge import judge_journeys
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.events.journeys import JourneyCounted, JourneyTried
from sim.verify.observers.journeys.settling import Settler
from sim.verify.observers.journeys.writer import Writer
from tests.unit.samples.verifications.verify_live_sample import deployment, env, inventory_of, service

WEB, WORKER, STORE, CACHE = (f"Deployment shop/{name}" for name in ("web", "worker", "store", "cache"))
INVENTORY = inventory_of(
    deployment("web", env=env(REDIS_HOST="store")),
    service("web", 80),
    deployment("worker", env=env(REDIS_HOST="store")),
    deployment("store", "redis:7"),
    service("store", 6379),
    deployment("cache", "redis:7"),
)
WRITE = {"url": "http://web.shop/orders", "json": {"note": "{id}"}}
READ = {"url": "http://web.shop/orders?note={id}"}
JOBS = DataPlace(STORE, Location("list", "jobs", LocationRole.QUEUED))
TAKEN = DataPlace(STORE, Location("hash", "unacked", LocationRole.IN_FLIGHT))
REMINDERS = DataPlace(STORE, Location("sorted set", "schedule", LocationRole.DELAYED))
CHORES = DataPlace(STORE, Location("stream", "chores", LocationRole.IN_FLIGHT))
ORDERS = DataPlace(STORE, Location("list", "orders", LocationRole.STORED))
LEASES = DataPlace(STORE, Location("sorted set", "leases", LocationRole.STORED))
BY_DATE = DataPlace(STORE, Location("sorted set", "by-date", LocationRole.STORED))
LATEST = DataPlace(STORE, Location("string", "last", LocationRole.STORED))
RECEIPTS = DataPlace(STORE, Location("list", "receipts", LocationRole.STORED))
LOG = DataPlace(WEB, Location("file", "/var/log/web.log", LocationRole.TRANSIENT))


@dataclass
class Shop:
    """It is the journey's site and its clock. ``listed``: how many of the latest orders a read shows; 0 for all."""

    job_s: float = 0.01
    is_broker: bool = False
    jobs_have_ids: bool = True
    jobs_have_keys: bool = True
    has_reminders: bool = False
    has_receipts: bool = False
    """The web server stores one for each order, before the worker gets the job."""
    chores: int = 0
    """Tasks that a worker has taken from another queue, which never has an order."""
    dead_letters: int = 0
    redelivers_s: float = math.inf
    rebalances_until_s: float = 0.0
    listed: int = 0
    echoes: bool = False
    has_worker: bool = True
    is_stalled: bool = False
    """Its worker does nothing until the shop is installed anew."""
    accepts_writes: bool = True
    drops_every: int = 0
    """The web server acknowledges these writes, and does nothing about them."""
    sessions: set[str] | None = None
    """None if it has no login."""
    time_s: float = 0.0
    jobs: list[str] = field(default_factory=list)
    taken: list[str] = field(default_factory=list)
    leased: list[str] = field(default_factory=list)
    """Jobs in a structure whose name says nothing."""
    orders: list[str] = field(default_factory=list)
    posted: list[str] = field(default_factory=list)
    search_failures: dict[str, str] = field(default_factory=dict)
    unsearched: set[str] = field(default_factory=set)
    _idle_s: float = 0.0

    @property
    def keys(self) -> dict[str, set[str]]:
        return {note: {str(number)} for number, note in enumerate(self.posted, 1)}

    @property
    def clock(self) -> Shop:
        return self

    def now_s(self) -> float:
        return self.time_s

    def sleep_s(self, seconds: float) -> None:
        self.time_s += seconds
        if self.taken and self.time_s > self.redelivers_s:
            self.jobs.append(self.taken.pop())
        self._idle_s = max(self._idle_s, self.rebalances_until_s)
        while self.has_worker and not self.is_stalled and self.jobs and self._idle_s + self.job_s <= self.time_s:
            self._idle_s += self.job_s
            self.orders.append(self.jobs.pop(0))
        if not (self.has_worker and self.jobs):
            self._idle_s = self.time_s

    def pause(self, duration_s: float) -> float:
        self.sleep_s(duration_s)
        return 1.0

    def send(self, _request: Any, encoded: Any, _timeout_s: float) -> HttpResponse:
        self.sleep_s(0.002)
        if encoded.target == "/login":
            self.sessions.add(cookie := f"session=cookie-number-{self.time_s:.3f}")
            return HttpResponse(status=200, headers=[("Set-Cookie", f"{cookie}; Secure")])
        if self.sessions is not None and encoded.headers.get("Cookie") not in self.sessions:
            return HttpResponse(status=302, headers=[("Location", "https://login.example/")])
        if encoded.body and not self.accepts_writes:
            return HttpResponse(status=503)
        if encoded.body:
            self.posted.append(note := json.loads(encoded.body)["note"])
            if not self.drops_every or len(self.posted) % self.drops_every:
                self.jobs.append(note)
            self.sleep_s(0.0)
            return HttpResponse(status=202, body=json.dumps({"number": len(self.posted)}).encode())
        note = encoded.target.partition("?note=")[2]
        shown = [order for order in self.orders[-self.listed :] if note in order]
        return HttpResponse(status=200, body=" ".join([*shown, note if self.echoes else ""]).encode())

    def public_origin(self, _request: Any) -> tuple[str, str]:
        return "https", "shop.example.org"

    def search(self, prefix: str, places: Any) -> Any:
        return {place: self.search_everywhere(prefix).get(place, Counter()) for place in places}

    def search_everywhere(self, _prefix: str, keys: Any = None) -> Any:
        def by_key(notes: list[str]) -> list[str]:
            return [min(keys.get(str(self.posted.index(note) + 1), [OTHER_JOBS])) for note in notes] if keys else []

        lists = {ORDERS: self.orders[-self.listed :], LOG: self.posted}
        lists[LEASES] = self.leased if self.jobs_have_ids else by_key(self.leased)
        lists[BY_DATE], lists[LATEST] = by_key(self.posted), by_key(self.posted[-1:])
        if not self.is_broker:
            for queue, jobs in ((JOBS, self.jobs), (TAKEN, self.taken)):
                without_ids = by_key(jobs) if keys and self.jobs_have_keys else [OTHER_JOBS] * len(jobs)
                lists[queue] = jobs if self.jobs_have_ids else without_ids
            lists[CHORES] = [OTHER_JOBS] * self.chores
        if self.has_receipts:
            lists[RECEIPTS] = self.posted
        if self.has_reminders:
            lists[REMINDERS] = [OTHER_JOBS] * len(self.posted)
        return {place: Counter(entries) for place, entries in lists.items() if entries}

    def watching_pushes(self, _prefix: str) -> Any:
        return nullcontext({JOBS, ORDERS, LOG} if self.jobs_have_ids and not self.is_broker else set())

    def backlogs(self) -> Any:
        is_rebalancing = self.time_s < self.rebalances_until_s
        jobs = Backlog("jobs", len(self.jobs), len(self.taken), 1, len(self.posted), is_rebalancing=is_rebalancing)
        backlogs = jobs, Backlog("mails", 0, self.chores, 1, 7), Backlog("dead", self.dead_letters, 0, 0, 0)
        return {(STORE, backlog.queue): backlog for backlog in backlogs if self.is_broker}


class Drilled:
    """A journey through the shop that has passed its trial, with the history that the observer would write."""

    def __init__(self, shop: Shop, workers: tuple[str, ...] = (WORKER,), copy: int = 1, **settings: Any) -> None:
        (journey,) = parse_journeys([{"name": "order", "write": WRITE, **settings}], Path("sim.toml"))
        self.shop, self.secrets = shop, set()
        self.recorder = Recorder(History(), shop, 0.0, ops.SURVIVES, copy=copy)
        self.has_stopped = False
        self.writer = Writer(JourneySession(Browser(shop, journey, self.secrets)))
        self.baseline = try_journey(
            self.writer, partial(self.writer.write, self.recorder), has_workers=bool(workers), caches=()
        )
        self.settler = Settler(self.writer, self.baseline)
        self.settler.accept_first_writes()
        self.recorder.record(
            JourneyTried(
                target="Journey order",
                outcome=Outcome.OK,
                request=str(journey.write),
                entries=(WEB,),
                workers=workers,
                path=(CACHE, STORE, WEB, *workers),
                allows_repeats=journey.allows_repeats,
                queues=self.baseline.queues,
                stores=self.baseline.stores,
            )
        )

    def drill(
        self,
        name: str,
        hit: list[str],
        fault: Any = lambda _shop: None,
        idleness: Any = None,
        message: str = "",
        **how: Any,
    ) -> None:
        """Ten writes arrive, five wait in the queue when the fault comes, and six follow it."""
        recorder, shop = self.recorder.of(name), self.shop
        for number in range(20):
            shop.has_worker = shop.has_worker and number != 10
            if number == 15:
                shop.has_worker = True
                fault(shop)
            self.writer.write(recorder)
            shop.sleep_s(1 / self.baseline.rate_per_s)
        refusal = "" if self.writer.write_until_acknowledged(recorder, 60.0) else self.writer.session.last_failure
        counted = partial(
            JourneyCounted, target="Journey order", hit=hit, when="its pod was deleted", idleness=idleness
        )
        try:
            settled = asdict(self.settler.count(recorder, **how))
            self.has_stopped = not settled["is_flowing"]
            recorder.record(counted(outcome=Outcome.OK, refusal=refusal, message=message, **settled))
        except SimError as error:
            self.settler.forget()
            recorder.record(counted(outcome=Outcome.FAILED, message=error.what))

    def restore(self) -> None:
        shop = self.shop
        shop.jobs, shop.taken, shop.orders, shop.is_stalled, self.has_stopped = [], [], [], False, False
        self.settler.begin_anew(self.recorder)

    def results(self) -> list[Result]:
        return list(judge_journeys(list(self.recorder.history), INVENTORY))

    def not_passed(self) -> list[tuple[str, str, str]]:
        """The rule, the workload's name, and the severity of a failure or else the status."""
        return [
            (
                result.rule.name,
                result.subject.rpartition("/")[2],
                result.severity if result.status == "FAIL" else "UNKNOWN",
            )
            for result in self.results()
            if result.status != "PASS"
        ]
