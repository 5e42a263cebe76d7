"""Finds out whether a journey fails because of the application, by trying it with other headers and on each pod."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from http import HTTPStatus

from sim.errors import SimError
from sim.history import Outcome
from sim.load.journeys.answers import JourneyResponse
from sim.load.journeys.browser import Approach
from sim.load.journeys.counters import ReadCounter
from sim.load.journeys.session import JourneySession
from sim.load.journeys.trial import Baseline, NotAcknowledgedError, NotArrivedError
from sim.load.journeys.writes import new_prefix
from sim.manifests.discover.connections.ingress_routes import ingress_routes
from sim.manifests.discover.model import Workload
from sim.servers.discovered.usage import DataPlace
from sim.support.log_excerpts import error_lines
from sim.support.settings.journeys import Request
from sim.support.waiting import poll
from sim.verify.checks.symptoms.rules import PODS_DIFFER
from sim.verify.cluster.view import ServiceBackend
from sim.verify.events.journeys import JourneyTried
from sim.verify.observers.journeys.divided_files import balanced_owner, is_balanced, is_divided, writes_by_pod
from sim.verify.observers.journeys.failing_workers import FailingWorker, WorkerSearch
from sim.verify.observers.journeys.path import destination_of
from sim.verify.observers.journeys.site import ClusterSite
from sim.verify.observers.journeys.writer import Writer

_MAX_PODS = 5
_WRITES_PER_POD = 3
_READ_TIMEOUT_S = 3.0
_LAG_TIMEOUT_S = 30.0
_STALLING_FACTOR = 2.0
_NOT_SERVED = frozenset({HTTPStatus.NOT_FOUND, HTTPStatus.METHOD_NOT_ALLOWED})
_SHARE_STATE = "Each pod keeps sessions or data to itself. Keep them in a server, or run one replica."
_READ_IF_SHARDED = "If they ask each other for it, give the journey a read."
_CHECK_WORKER = "Check that the worker runs, and uses the same queue and database as the application."


@dataclass(frozen=True, slots=True)
class Diagnosis:
    """In the user's cluster it tries no pod alone."""

    site: ClusterSite
    session: JourneySession
    began_s: float = 0.0
    _failures_by_approach: dict[Approach, str] = field(default_factory=dict)

    @property
    def _may_experiment(self) -> bool:
        return self.site.platform.cluster.capabilities.may_change_workloads

    def find_another_approach(self) -> bool:
        """Switches to one with which a write is acknowledged, if none has been yet. Returns whether it has.

        Or to one that is only slow, where a visitor is turned away: an application's first write may take long.
        """
        session = self.session
        answers = [answer for answer in (session.last_failure_answer, *session.failed_setup) if answer]
        if session.last_answer or (answers and all(answer.response.failure for answer in answers)):
            return False
        is_turned_away = HTTPStatus.BAD_REQUEST <= session.last_failure_status < HTTPStatus.INTERNAL_SERVER_ERROR
        # The first comes again, so that the session ends with its failure.
        for approach in (Approach.AS_HTTPS, Approach.AS_WRITTEN, Approach.AS_VISITOR):
            session.browser.approach = approach
            session.set_up()
            failure = self._failures_by_approach[approach] = self._try_once(reads=False)
            answer = session.last_failure_answer
            is_slow = approach is Approach.AS_WRITTEN and answer is not None and answer.response.failure == "timeout"
            if not failure or (is_turned_away and is_slow):
                return True
        return False

    def _other_failures(self) -> list[str]:
        """The headers that sim adds may have caused the failure that it quotes, and hidden the real one."""
        own = self._failures_by_approach.get(self.session.browser.approach)
        by_failure = {failure: approach for approach, failure in self._failures_by_approach.items()}
        return [f"{approach}: {failure}" for failure, approach in by_failure.items() if failure not in {own, ""}]

    def of_failure(self, tried: JourneyTried, error: SimError) -> JourneyTried:
        """Returns the record of a trial that has ended with that error."""
        session = self.session
        evidence = "\n".join(filter(None, (error.evidence, *self._other_failures())))
        tried = replace(tried, message=error.what, evidence=evidence, fix=error.next_step)
        if not isinstance(error, NotAcknowledgedError | NotArrivedError):
            return (session.last_answer and self._of_some_pods(tried)) or tried
        failed = session.last_read if isinstance(error, NotArrivedError) else session.last_failure_answer
        failed = next(iter(session.failed_setup), failed)
        tried = replace(tried, status=failed.response.status if failed else 0)
        is_lost = isinstance(error, NotArrivedError) and self._is_lost(error, has_workers=bool(tried.workers))
        is_wrong = self._is_wrong(failed) and (
            isinstance(error, NotAcknowledgedError) or tried.status not in _NOT_SERVED
        )
        can_tell_by_pod = isinstance(error, NotAcknowledgedError) or session.browser.journey.read
        by_pod = self._on_each_pod() if can_tell_by_pod else {}
        tried = _with_pods(tried, by_pod)
        if by_pod and not all(by_pod.values()):
            return self._of_difference(tried, by_pod)
        if is_wrong:
            return self._blame(tried, tried.entries, fix="")
        if is_lost:
            return self._blame(tried, tried.workers or tried.entries, _CHECK_WORKER if tried.workers else "")
        return self._of_worker(tried, self._failing_workers(tried, error)) or tried

    def _failing_workers(self, tried: JourneyTried, error: SimError) -> Iterator[FailingWorker]:
        if not isinstance(error, NotArrivedError) or error.are_stored:
            return
        search = self._search_workers()
        yield from search.among(tried.workers, are_unfinished=error.are_unfinished)
        if error.are_unfinished:
            yield from search.cut_off(tried.workers)
        if error.are_queued:
            yield from search.astray(self.site.path.namespaces)

    def of_unfinished_jobs(self, tried: JourneyTried, baseline: Baseline) -> JourneyTried | None:
        """Returns a failure if the writes were stored, and a worker fails at the jobs that came with them."""
        if not baseline.are_unfinished:
            return None
        tried = replace(tried, message="its writes are stored, but their jobs stay in the queue")
        return self._of_worker(tried, self._search_workers().among(tried.workers, are_unfinished=True))

    def _search_workers(self) -> WorkerSearch:
        return WorkerSearch(self.site.platform, within_s=self.site.clock.now_s() - self.began_s)

    def _of_worker(self, tried: JourneyTried, failing: Iterator[FailingWorker]) -> JourneyTried | None:
        """In the user's cluster a worker's errors may be those of other jobs."""
        if not self._may_experiment or (worker := next(failing, None)) is None:
            return None
        tried = replace(tried, evidence=f"{tried.evidence}\n{worker.sign}".strip())
        return self._blame(tried, (worker.subject,), _CHECK_WORKER)

    def of_a_broken_pod(self, tried: JourneyTried) -> JourneyTried | None:
        """Returns a failure if a trial has passed only because its requests happened to reach the right pods."""
        if self._reads_differ_by_pod():
            by_pod = self._on_each_pod()
            differing = _with_pods(replace(tried, message="a write can be read only from some of its pods"), by_pod)
            return self._of_difference(differing, by_pod) if any(by_pod.values()) else self._of_own_state(differing)
        if not self.session.last_failure:
            return None
        return self._of_some_pods(replace(tried, message="some of its pods fail every write"))

    def of_divided_files(self, tried: JourneyTried, writer: Writer, stores: Sequence[DataPlace]) -> JourneyTried | None:
        """Returns a failure if nothing but files has the writes, and some pods of their Service lack them."""
        if self.session.browser.journey.read or not (program := balanced_owner(self.site.platform, stores, tried)):
            return None
        self.site.platform.say(f"waiting until each pod of {program.name} has the first writes")
        by_pod = poll(
            partial(writes_by_pod, self.site.platform, program, writer, stores),
            self.site.clock,
            deadline_s=_LAG_TIMEOUT_S,
            satisfied=lambda found: not is_divided(found, writer),
            poll_s=2.0,
        )
        if not is_divided(by_pod, writer):
            return None
        lines = [f"{pod} has {len(ids)} of the first {len(writer.acknowledged)}" for pod, ids in by_pod.items()]
        message = f"its pods do not share their data ({stores[-1].location})"
        divided = self._of_own_state(replace(tried, message=message, evidence="\n".join(lines)), (str(program.id),))
        return replace(divided, log="", fix=f"{divided.fix} {_READ_IF_SHARDED}")

    def _of_some_pods(self, tried: JourneyTried) -> JourneyTried | None:
        """Returns a failure if some pods take a write and others never do."""
        by_pod = self._on_each_pod(reads=False)
        if all(by_pod.values()) or not any(by_pod.values()):
            return None
        return self._of_difference(_with_pods(tried, by_pod), by_pod)

    def _reads_differ_by_pod(self) -> bool:
        """Whether one pod shows the first write, and another answers without it for longer than a replica lags."""
        read = self.session.browser.journey.read
        backends = self._backends(read) if read else []
        if not read or not backends:
            return False
        reader = ReadCounter(self.session, read)
        entry_id = next(iter(self.session.read_values))

        def are_alike() -> bool:
            shown = set()
            for backend in backends:
                with self._only_on(backend), suppress(SimError):
                    shown.add(bool(reader.count([entry_id])[None][entry_id]))
            return len(shown) < 2

        return not poll(are_alike, self.site.clock, deadline_s=_LAG_TIMEOUT_S, poll_s=1.0)

    def _backends(self, request: Request) -> list[ServiceBackend]:
        """Lists the pods to try alone: none unless the request's Service may send one client to several."""
        platform = self.site.platform
        destination = destination_of(request, platform.inventory)
        backends = platform.view.backends(destination.service, destination.port)[:_MAX_PODS]
        return (
            backends
            if len(backends) > 1 and self._may_experiment and is_balanced(platform, destination.service)
            else []
        )

    @contextmanager
    def _only_on(self, backend: ServiceBackend) -> Iterator[None]:
        self.site.only_pod = backend
        try:
            yield
        finally:
            self.site.only_pod = None

    def _is_wrong(self, answer: JourneyResponse | None) -> bool:
        """Whether no login, header or field would have helped. What is declared must be served."""
        if answer is None:
            return False
        response = answer.response
        if response.failure == "timeout":
            return self.site.platform.patience() < _STALLING_FACTOR
        is_server_error = response.status >= HTTPStatus.INTERNAL_SERVER_ERROR
        return response.failure in {"refused", "cut"} or is_server_error or response.status in _NOT_SERVED

    def _is_lost(self, error: NotArrivedError, *, has_workers: bool) -> bool:
        """Whether the application has dropped the writes. A redirect or a page may only be asking for a login."""
        session = self.session
        if error.are_delayed:
            return False
        if error.are_queued:
            return has_workers  # no CronJob has run yet, and sim scales nothing up from zero
        if session.failed_setup or not session.last_answer or not session.last_read or error.are_stored:
            return False
        is_page = any("html" in kind for kind in session.last_answer.response.header_values("Content-Type"))
        is_acknowledged = not session.last_answer.location and not (
            is_page and session.last_answer.response.status == HTTPStatus.OK
        )
        is_answered = session.last_read.response.status in {HTTPStatus.OK, HTTPStatus.NOT_FOUND}
        return is_acknowledged and is_answered and not session.last_read.was_redirected

    def _of_difference(self, tried: JourneyTried, by_pod: dict[str, str]) -> JourneyTried:
        platform = self.site.platform
        if broken := [pod for pod, failure in by_pod.items() if failure]:
            entries = (workload for workload in platform.workloads if workload.id in self.site.path.entries)
            culprit = max(entries, key=lambda workload: broken[0] in self._pod_names(workload))
            log = platform.log_with_error(culprit, broken[:1])
            return replace(tried, culprit=str(culprit.id), log=log, fix=PODS_DIFFER)
        if not any(self._try_once(reads=True) for _ in range(2 * _WRITES_PER_POD)):
            return replace(tried, fix="It works by now. Have its pods be Ready only once they can take a write.")
        return self._of_own_state(tried)

    def _of_own_state(self, tried: JourneyTried, owners: tuple[str, ...] = ()) -> JourneyTried:
        routes = ingress_routes(self.site.platform.inventory)
        if any(route.rule.is_sticky and route.service.id in self.site.path.services for route in routes):
            return replace(tried, fix="Its Ingress keeps a visitor with one pod, and sim does not: try one replica.")
        return self._blame(tried, owners or tried.entries, _SHARE_STATE)

    def _pod_names(self, workload: Workload) -> set[str]:
        return {pod["metadata"]["name"] for pod in self.site.platform.view.pods(workload)}

    def _blame(self, tried: JourneyTried, suspects: tuple[str, ...], fix: str) -> JourneyTried:
        """Names the first of them that has an error in its log."""
        platform = self.site.platform
        workloads = (workload for workload in platform.workloads if str(workload.id) in suspects)
        logs = {str(workload.id): platform.log_with_error(workload) for workload in workloads}
        culprit = max(logs, key=lambda subject: bool(error_lines(logs[subject])), default="")
        return replace(tried, culprit=culprit, log=logs.get(culprit, ""), fix=fix)

    def _on_each_pod(self, *, reads: bool = True) -> dict[str, str]:
        """Returns how the journey fails on each pod alone, if there are several; empty for one on which it works.

        A pod that limits sim's rate shows nothing, and leaves nothing to compare.
        """
        failures = {}
        for backend in self._backends(self.session.browser.journey.write):
            with self._only_on(backend):
                self.session.set_up()
                failures[backend.pod] = self._try_repeatedly(reads=reads)
            if failures[backend.pod] and self.session.is_rate_limited:
                return {}
        return failures

    def _try_repeatedly(self, *, reads: bool) -> str:
        failure = ""
        for _ in range(_WRITES_PER_POD):
            if not (failure := self._try_once(reads=reads)):
                break
        return failure

    def _try_once(self, *, reads: bool) -> str:
        """Writes an id that no count looks for, and reads it. Returns how that fails; empty if it does not."""
        session = self.session
        entry_id = new_prefix()
        try:
            if session.write(entry_id).outcome is not Outcome.OK:
                return session.last_failure
            if not reads or session.browser.journey.read is None:
                return ""
            reader = ReadCounter(session, session.browser.journey.read)

            def is_always_there() -> bool:
                return all(reader.count([entry_id])[None][entry_id] for _ in range(_WRITES_PER_POD))

            poll(
                lambda: reader.count([entry_id])[None][entry_id],
                self.site.clock,
                deadline_s=_READ_TIMEOUT_S,
                poll_s=0.5,
            )
            return "" if is_always_there() else "its read does not show the write"
        except SimError as error:
            return error.what
        finally:
            session.read_values.pop(entry_id, None)


def _with_pods(tried: JourneyTried, by_pod: dict[str, str]) -> JourneyTried:
    lines = [f"on {pod} alone: {failure or 'it works'}" for pod, failure in by_pod.items()]
    if len(set(by_pod.values())) == 1:
        lines = [f"on each of {len(by_pod)} pods alone: {next(iter(by_pod.values())) or 'it works'}"]
    return replace(tried, evidence="\n".join(filter(None, (tried.evidence, *lines))))
