"""Consumes requests from the service's own queue. Each is answered when it is done, and acknowledged afterwards."""

from __future__ import annotations

import asyncio
import time
from contextlib import suppress
from random import Random
from typing import Any, Final

from sim.services.contract.message import GATEWAY, TRACEPARENT
from sim.services.contract.problem import Problem
from sim.services.contract.queues import requests_queue
from sim.services.contract.route import Route
from sim.services.framework.broker.amqp import Channel, ChannelClosed
from sim.services.framework.broker.wire import (
    Answer,
    Malformed,
    Request,
    answer_of,
    problem_answer,
    problem_of,
    read_request,
)
from sim.services.framework.context import CallContext, Resources
from sim.services.framework.outcomes import AlreadyAnswered, Contention
from sim.services.framework.router import Router, check_access
from sim.services.framework.service import Call, Handler, Reply, Service
from sim.services.framework.sql import inbox
from sim.services.framework.sql.inbox import fingerprint
from sim.services.framework.sql.transaction import Claim
from sim.services.framework.telemetry.metrics import Metrics
from sim.services.framework.telemetry.span_conventions import processed
from sim.services.framework.telemetry.spans import SpanKind, entering, is_recorded, record
from sim.services.framework.telemetry.tracing import Trace, continue_trace, tracing
from sim.services.framework.workers import Workers

LARGEST_BODY_BYTES: Final = 4 * 2**20
ATTEMPTS: Final = 3
_UNROUTED: Final = "none"
_BROKEN: Final = Problem(500, "Something went wrong here. It has been noted, and trying again may help.")


class RequestServer:
    """Consumes ``<deployment>`` on a separate channel; readiness requires ``is_consuming``."""

    def __init__(
        self, service: Service, resources: Resources, workers: Workers, metrics: Metrics, random: Random
    ) -> None:
        self._handlers = service.handlers
        self._router = Router(service.routes)
        self._resources = resources
        self._workers = workers
        self._metrics = metrics
        self._random = random
        self._logs = resources.logs
        self._has_database = bool(service.migrations)
        self._queue = requests_queue(resources.service)
        self._channel: Channel | None = None
        self._consumer = ""
        self._stopping = False
        self._idle = asyncio.Event()
        self._idle.set()
        self._under_way = 0
        metrics.watch(metrics.in_flight, lambda: self._under_way)

    @property
    def is_consuming(self) -> bool:
        return self._channel is not None and self._channel.is_open and not self._stopping

    async def set_up(self, channel: Channel) -> None:
        """Callback for :meth:`Link.keep_channel`.

        The messages-broker service declares the queue, which may not exist yet.
        """
        await channel.queue_exists(self._queue)
        await channel.prefetch(2 * self._workers.count)
        self._consumer = await channel.consume(
            self._queue,
            lambda _c, method, properties, body: self._on_message(channel, method, properties, body),
        )
        self._channel = channel
        if self._stopping:
            await channel.cancel(self._consumer)

    def lost(self, _reason: str) -> None:
        self._channel = None

    async def drain(self, within_s: float) -> bool:
        """Stop consuming; True when all running requests were answered in time."""
        self._stopping = True
        channel, self._channel = self._channel, None
        if channel is not None and channel.is_open:
            with suppress(ChannelClosed):
                await channel.cancel(self._consumer)
        try:
            await asyncio.wait_for(self._idle.wait(), within_s)
        except TimeoutError:
            return False
        return True

    def _on_message(self, channel: Channel, method: Any, properties: Any, body: bytes) -> None:
        """Runs on the event loop: validate the message, answer light routes, and pass the rest to worker threads."""
        began_s, tag = time.perf_counter(), method.delivery_tag
        try:
            request = read_request(properties)
        except Malformed as error:
            with tracing(continue_trace((properties.headers or {}).get(TRACEPARENT))):
                self._logs.log("warning", "malformed request, dead-lettered", reason=str(error), bytes=len(body))
            self._metrics.requests.labels(_UNROUTED, "malformed").inc()
            channel.reject(tag, requeue=False)
            return
        trace = entering(continue_trace(request.traceparent, request.tracestate))
        reply = _Replying(self, channel, method, request=request, trace=trace, began_s=began_s)
        if self._is_late(request):
            reply.drop()
            return
        try:
            route, path = self._router.find(request.method, request.path)
            reply.route = route
            check_access(route, request.identity, from_gateway=request.app_id == GATEWAY)
            claim = self._claim(route, request, body)
            call, handler = self._call(route, path, request, body, claim), self._handlers[route.name]
        except Problem as problem:
            reply.send(problem_answer(problem))
            return
        if route.light:
            with tracing(trace):
                reply.send(self._attempt(handler, call, None))
            return
        self._under_way += 1
        self._idle.clear()
        again = bool(method.redelivered)
        self._workers.submit(lambda: self._work(handler, call, request, reply, claim, again=again))

    def _claim(self, route: Route, request: Request, body: bytes) -> Claim | None:
        if not (route.changes and self._has_database):
            return None
        printed = fingerprint(request.path.encode(), request.query.encode(), body)
        return Claim(request.message_id, printed, route.status)

    def _call(self, route: Route, path: Any, request: Request, body: bytes, claim: Claim | None) -> Call:
        if len(body) > LARGEST_BODY_BYTES:
            raise Problem(413, f"The body is larger than {LARGEST_BODY_BYTES} bytes.")
        context = CallContext(self._resources, work_id=request.message_id, claim=claim, deadline_s=request.deadline_s)
        return Call(
            route=route,
            path=path,
            query=self._router.query(route, request.query),
            body=self._router.body(route, body),
            identity=request.identity,
            message_id=request.message_id,
            context=context,
        )

    def _work(
        self, handler: Handler, call: Call, request: Request, reply: _Replying, claim: Claim | None, *, again: bool
    ) -> None:
        """Runs in a worker thread. ``again``: the broker has redelivered this message."""
        answer: Answer | None = None
        with tracing(reply.trace):
            if not self._is_late(request):
                answer = self._attempt(self._unless_refused(handler, claim) if again else handler, call, claim)
        self._resources.loop.call_soon_threadsafe(self._finish, reply, answer)

    def _finish(self, reply: _Replying, answer: Answer | None) -> None:
        if answer is None:
            reply.drop()
        else:
            reply.send(answer)
        self._under_way -= 1
        if not self._under_way:
            self._idle.set()

    def _unless_refused(self, handler: Handler, claim: Claim | None) -> Handler:
        """Wrap a handler for a redelivered message: if the request was refused before, repeat the recorded refusal."""
        database = self._resources.database
        if claim is None or database is None:
            return handler

        def handle(call: Call) -> Any:
            with database.session() as session:
                refused = inbox.refusal(session, claim.message_id, claim.fingerprint)
            if refused is not None:
                raise problem_of(*refused, None)
            return handler(call)

        return handle

    def _handled(self, handler: Handler, call: Call, claim: Claim | None) -> Answer:
        """Call the handler. A refusal is recorded before it is sent; Problem 503 if that fails."""
        database = self._resources.database
        try:
            return _encoded(handler(call), call.route)
        except Problem as problem:
            answer = problem_answer(problem)
            if claim is None or database is None or problem.status >= 500:
                return answer
        with database.session() as session:
            inbox.remember_refusal(session, claim.message_id, claim.fingerprint, answer.status, answer.body)
        return answer

    def _attempt(self, handler: Handler, call: Call, claim: Claim | None) -> Answer:
        """Run the handler with retries; always returns an answer."""
        for attempt in range(1, ATTEMPTS + 1):
            try:
                return self._handled(handler, call, claim)
            except AlreadyAnswered as known:
                return _encoded(known.reply, call.route)
            except Problem as problem:
                return problem_answer(problem)
            except Contention as error:
                self._logs.log("info", "contention, trying again", attempt=attempt, reason=str(error)[:200])
                time.sleep(self._random.uniform(0.0, 0.02 * attempt))
            except Exception as error:  # noqa: BLE001 - a bug leads to one 500, not to a crash
                self._logs.failure("handler failed", error, route=call.route.name)
                return problem_answer(_BROKEN)
        return problem_answer(Problem(503, "Too many are at the same rows at once.", retry_after_s=1.0))

    def _is_late(self, request: Request) -> bool:
        if request.deadline_s and time.time() > request.deadline_s:
            self._metrics.expired.inc()
            return True
        return False

    def replied(self, reply: _Replying, answer: Answer) -> None:
        """Update the metrics, record the span and log the request."""
        seconds = time.perf_counter() - reply.began_s
        route = reply.route
        if is_recorded(reply.trace):
            self.record(reply, "" if answer.status < 500 else str(answer.status), answer.status)
        name = route.name if route is not None else _UNROUTED
        self._metrics.requests.labels(name, str(answer.status)).inc()
        self._metrics.duration.labels(name).observe(seconds)
        level = "debug" if route is not None and route.light else "info"
        if self._logs.enabled(level):
            with tracing(reply.trace):
                self._logs.log(level, "request", route=name, status=answer.status, duration_ms=round(seconds * 1000, 3))

    def record(self, reply: _Replying, error: str, status: int = 0) -> None:
        """The span of a request; ``status`` 0: it was not answered."""
        request, route = reply.request, reply.route
        name, attributes = processed(reply.exchange, self._queue, self._queue, request.message_id)
        if route is not None:
            path = f"/api/{route.service}{route.path}"
            attributes = {**attributes, "http.request.method": route.method, "http.route": path}
        if status:
            attributes = {**attributes, "http.response.status_code": status}
        record(reply.trace, SpanKind.CONSUMER, (name, attributes), time.perf_counter() - reply.began_s, error)


class _Replying:
    """The reply to one delivery. It is sent before the ack, so that a crash in between leads to a redelivery."""

    __slots__ = ("_channel", "_server", "_tag", "began_s", "exchange", "request", "route", "trace")

    def __init__(
        self, server: RequestServer, channel: Channel, method: Any, *, request: Request, trace: Trace, began_s: float
    ) -> None:
        self._server = server
        self._channel = channel
        self._tag = method.delivery_tag
        self.exchange = str(method.exchange)
        self.request = request
        self.trace = trace
        self.began_s = began_s
        self.route: Route | None = None

    def send(self, answer: Answer) -> None:
        try:
            self._channel.publish(
                "", self.request.reply_to, answer.body, answer.properties(self.request.correlation_id)
            )
        except ChannelClosed:
            return  # the broker redelivers it; if it was done, the inbox has the answer
        self._channel.ack(self._tag)
        self._server.replied(self, answer)

    def drop(self) -> None:
        """Acknowledge without a reply: the request is past its deadline."""
        self._channel.ack(self._tag)
        if is_recorded(self.trace):
            self._server.record(self, "deadline_exceeded")


def _encoded(result: Any, route: Route) -> Answer:
    if isinstance(result, Reply):
        return answer_of(result.body, result.status, result.retry_after_s)
    return answer_of(result, route.status)
