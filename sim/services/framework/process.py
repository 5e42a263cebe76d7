"""Assembles one service from its settings, starts its parts in order, and stops them in reverse."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Coroutine, Mapping
from random import Random
from typing import Any, Final

from sim.services.contract.problem import Problem
from sim.services.framework.absent import AbsentBucket, AbsentCache
from sim.services.framework.backoff import Backoff
from sim.services.framework.broker.caller import Caller
from sim.services.framework.broker.confirms import ConfirmedPublisher
from sim.services.framework.broker.events import EventConsumer
from sim.services.framework.broker.link import Link
from sim.services.framework.broker.messaging import BrokerMessaging
from sim.services.framework.broker.requests import RequestServer
from sim.services.framework.context import CallContext, Resources
from sim.services.framework.dependency import Dependency
from sim.services.framework.health import Health
from sim.services.framework.outcomes import Contention
from sim.services.framework.periodic_tasks import run_periodically
from sim.services.framework.ping import with_ping
from sim.services.framework.service import Context, PeriodicTask, Service
from sim.services.framework.settings import Reader, Settings
from sim.services.framework.sql import inbox
from sim.services.framework.sql.database import Database
from sim.services.framework.sql.migrations import MigrationRefused
from sim.services.framework.sql.outbox import OutboxPublisher
from sim.services.framework.sql.schema import Schema
from sim.services.framework.telemetry.logs import Logs
from sim.services.framework.telemetry.metrics import Metrics
from sim.services.framework.workers import Workers

_HOLD_BACK_S: Final = 5.0
"""How long a starting service leaves requests to its other replicas; after that it consumes them and answers 503."""
_PURGE_EVERY_S: Final = 3600.0
_BACKGROUND_THREADS: Final = 3


class Process:
    """``start`` returns at once. After a fatal error the process sets ``stop`` itself, with ``exit_code`` 1."""

    def __init__(
        self,
        service: Service,
        settings: Settings,
        environment: Mapping[str, str],
        *,
        logs: Logs,
        random: Random,
        stop: asyncio.Event,
    ) -> None:
        self._service = with_ping(service, settings.pod)
        self._settings = settings
        self._logs = logs
        self._random = random
        self._stop = stop
        self._tasks: set[asyncio.Task[None]] = set()
        self._steps = {"requests": "not consumed yet", "start": "preparing"}
        self.exit_code = 0
        self.metrics = Metrics()
        self._link = Link(settings.broker, name=settings.pod, log=logs.log, random=random)
        self._workers = Workers("request", settings.workers)
        hears = bool(service.events) or service.takes_every_event
        self._event_workers = Workers("event", max(1, settings.workers // 2) if hears else 0)
        self._background = Workers("background", _BACKGROUND_THREADS)
        self._resources = Resources(
            key=service.key,
            service=settings.service,
            settings=environment,
            loop=asyncio.get_running_loop(),
            caller=Caller(self._link, settings.broker.direct, settings.service),
            logs=logs,
            metrics=self.metrics,
            services=settings.services,
        )
        self._dependencies: list[Dependency] = []
        self._database: Database | None = None
        self._outbox: OutboxPublisher | None = None
        self._schema: Schema | None = None
        self._messaging: BrokerMessaging | None = None
        self._build()
        self._requests = RequestServer(self._service, self._resources, self._workers, self.metrics, random)
        self._events: EventConsumer | None = None
        if hears:
            self._events = EventConsumer(service.events, self._resources, self._event_workers, self.metrics, random)
        self.health = Health(settings.service, settings.pod, self._link, self._dependencies, self._waiting_for)
        self._show_dependencies()

    def start(self) -> None:
        for workers in (self._workers, self._event_workers, self._background):
            workers.start()
        self._link.start()
        for dependency in self._dependencies:
            self._spawn(dependency.watch(self._background))
        if self._outbox is not None:
            self._spawn(self._outbox.run(self._background))
        self._spawn(self._begin())

    async def stop(self, within_s: float) -> bool:
        """Stop consuming, finish running work, publish committed events, close; False when time ran out."""
        end_s = time.monotonic() + within_s
        self.health.draining = True
        draining = [self._requests.drain(within_s - 1.0)]
        if self._events is not None:
            draining.append(self._events.drain(within_s - 1.0))
        drained = all(await asyncio.gather(*draining))
        for task in self._tasks:
            task.cancel()
        if self._outbox is not None:
            try:
                left_s = max(0.1, end_s - time.monotonic() - 0.5)
                await asyncio.wait_for(self._outbox.flush(self._background), left_s)
            except TimeoutError:
                drained = False  # the rows remain for the next start or another replica
        await self._link.close()
        return drained

    def _build(self) -> None:
        """Create only the dependencies that this service uses."""
        settings, logs, random = self._settings, self._logs, self._random
        most = settings.workers + self._event_workers.count + _BACKGROUND_THREADS
        if settings.database is not None:
            database = Database(settings.database, log=logs.log, random=random)
            self._database = self._resources.database = database
            self._dependencies.append(database.dependency)
            self._schema = Schema(database, self._service.migrations, settings.database.name, logs, random)
            self._outbox = OutboxPublisher(
                database,
                ConfirmedPublisher(self._link, "outbox"),
                settings.broker,
                app_id=settings.service,
                services=settings.services,
                metrics=self.metrics,
                logs=logs,
                random=random,
            )
            self._resources.committed = self._outbox.wake
            self.metrics.watch(self.metrics.connections, lambda: database.in_use, state="in use")
            self.metrics.watch(self.metrics.connections, lambda: database.idle, state="idle")
        if settings.cache is not None:
            from sim.services.framework.cache import RedisCache  # noqa: PLC0415 - import the driver only where it is used

            cache = RedisCache(settings.cache, connections=most, log=logs.log, random=random)
            cache.on_rejection = self.metrics.cache_rejections.inc
            self._resources.cache = cache
            self._dependencies.append(cache.dependency)
        elif self._service.uses_cache:
            self._resources.cache = AbsentCache()
        if settings.bucket is not None:
            from sim.services.framework.bucket import S3Bucket  # noqa: PLC0415 - import the driver only where it is used

            bucket = S3Bucket(settings.bucket, connections=most, log=logs.log, random=random)
            self._resources.bucket = bucket
            self._dependencies.append(bucket.dependency)
        elif self._service.uses_bucket:
            self._resources.bucket = AbsentBucket()
        if self._service.coordinates_broker:
            deployments = Reader(settings.own).pairs("SERVICES")
            publisher = ConfirmedPublisher(self._link, "requeue")
            messaging = BrokerMessaging(self._link, settings.broker, deployments, publisher, logs)
            self._messaging = self._resources.messaging = messaging
            self._link.keep_channel("topology", messaging.set_up)

    async def _begin(self) -> None:
        """Migrate, run ``prepare``, then serve requests and events; requests after 5 s at the latest."""
        holding_back = asyncio.get_running_loop().call_later(_HOLD_BACK_S, self._serve_requests)
        try:
            if self._schema is not None:
                await self._schema.bring_up_to_date(self._background)
            await self._prepare()
            if self._messaging is not None:
                holding_back.cancel()  # its own queue does not exist until it has declared it
                await self._messaging.declared.wait()
        except MigrationRefused as error:
            self._logs.log("error", "the schema cannot be brought up to date", reason=str(error))
            self.exit_code = 1
            self._stop.set()
            return
        finally:
            holding_back.cancel()
        self._steps["start"] = "done"
        self._serve_requests()
        if self._events is not None:
            self._link.keep_channel("events", self._events.set_up, self._events.lost)
            if self._database is not None:
                self._database.dependency.on_change(self._pause_or_resume)
            self._pause_or_resume(self._database is None or self._database.dependency.up)
        for task in (*self._service.periodic_tasks, *self._own_tasks()):
            self._spawn(run_periodically(task, self._resources, self._background, self._random, self._may_work))

    def _pause_or_resume(self, up: bool) -> None:
        if self._events is not None:
            (self._events.resume if up else self._events.pause)()

    def _serve_requests(self) -> None:
        if self._steps["requests"] == "not consumed yet":
            self._steps["requests"] = "done"
            self._link.keep_channel("requests", self._requests.set_up, self._requests.lost)

    async def _prepare(self) -> None:
        """Run the service's ``prepare``, retrying until it succeeds, since its dependencies may start later."""
        prepare, backoff = self._service.prepare, Backoff(self._random)
        while prepare is not None:
            try:
                await self._background.run(lambda: prepare(CallContext(self._resources)))
            except (Problem, Contention) as error:
                self._steps["start"] = f"preparing: {error}"
            except Exception as error:  # noqa: BLE001 - report not ready with a reason instead of restarting in a loop
                self._logs.failure("prepare failed", error)
                self._steps["start"] = f"preparing: {type(error).__name__}"
            else:
                return
            await asyncio.sleep(backoff.next_s())

    def _waiting_for(self) -> dict[str, str]:
        """For health reports: the startup steps and their states."""
        steps = dict(self._steps)
        if self._schema is not None:
            steps["schema"] = self._schema.state
        if self._messaging is not None:
            steps["topology"] = "done" if self._messaging.declared.is_set() else "not declared yet"
        if steps["requests"] == "done" and not self._requests.is_consuming:
            steps["requests"] = f"the queue {self._settings.service} is not consumed"
        return steps

    def _own_tasks(self) -> tuple[PeriodicTask, ...]:
        return () if self._database is None else (PeriodicTask("purge-inbox", _PURGE_EVERY_S, self._purge_inbox),)

    def _purge_inbox(self, _context: Context) -> None:
        more = self._database is not None
        while more and self._database is not None:
            with self._database.session() as session:
                more = inbox.purge(session)

    def _may_work(self) -> bool:
        return self._database is None or (self._database.ready and self._database.dependency.up)

    def _show_dependencies(self) -> None:
        metrics, link = self.metrics, self._link
        metrics.watch(metrics.dependency_up, lambda: float(link.is_up), dependency="broker")
        for dependency in self._dependencies:
            metrics.watch(metrics.dependency_up, _up(dependency), dependency=dependency.name)

    def _spawn(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.get_running_loop().create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._ended)

    def _ended(self, task: asyncio.Task[None]) -> None:
        """Stop the whole process when one part fails: a restart is better than a partly working service."""
        self._tasks.discard(task)
        error = None if task.cancelled() else task.exception()
        if error is not None:
            self._logs.failure("a part of the service broke", error)
            self.exit_code = 1
            self._stop.set()


def _up(dependency: Dependency) -> Callable[[], float]:
    return lambda: float(dependency.up)
