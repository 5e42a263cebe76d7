"""One user of a journey, who logs in, writes and reads."""

from __future__ import annotations

import re
import secrets
import threading
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from http import HTTPStatus
from typing import cast

from sim.errors import RigError, SimError
from sim.history import Outcome
from sim.load.journeys.answers import Acknowledgement, JourneyResponse
from sim.load.journeys.browser import Browser
from sim.load.journeys.confidential import quoted_error
from sim.load.journeys.generated import generated_values
from sim.load.journeys.site import JourneySite
from sim.load.journeys.templates import MissingFieldError, Values, filled, values_of
from sim.servers.protocols.messaging_protocol import OperationResult
from sim.support.http_messages import HttpResponse
from sim.support.log_excerpts import significant_lines
from sim.support.settings.journeys import PLACEHOLDER, Command, Request, is_generated, is_time, texts_in

_SETUP_TIMEOUT_S = 30.0
"""An installer takes a while."""
_REQUEST_TIMEOUT_S = 10.0
_MIN_SETUP_INTERVAL_S = 3.0
_MIN_COMMAND_INTERVAL_S = 20.0
"""A command starts a second copy of the application within its container's limits."""
_SIGN_UP = re.compile(r"passw|regist|sign.?up", re.IGNORECASE)


class _StepError(RigError):
    """A request has not succeeded. ``answer`` is None if it could not be made."""

    def __init__(self, what: str, answer: JourneyResponse | None = None) -> None:
        super().__init__(what)
        self.answer = answer

    @property
    def is_transient(self) -> bool:
        """Whether it may pass without a new login."""
        if self.answer is None:
            return False
        response = self.answer.response
        is_overloaded = response.status == HTTPStatus.TOO_MANY_REQUESTS
        return bool(response.failure) or is_overloaded or response.status >= HTTPStatus.INTERNAL_SERVER_ERROR


@dataclass(frozen=True, slots=True)
class _Occasion:
    """A write, or a run of the setup. All its requests get the same id, UUIDs and time."""

    entry_id: str
    seed: str
    now: datetime = field(default_factory=lambda: datetime.now(UTC))


@dataclass(slots=True)
class JourneySession:
    """Until it has an ``acknowledgement``, any status below 400 is one, unless it sends the write elsewhere.

    ``read_values``: for each acknowledged write, the values of the placeholders in ``read`` as they were then.
    A write holds the ``lock``, and so must whoever reads while another thread writes.
    """

    browser: Browser
    from_secrets: Values = field(default_factory=dict, repr=False)
    """The values of the placeholders that name a Secret."""
    acknowledgement: Acknowledgement | None = None
    read_values: dict[str, Values] = field(default_factory=dict)
    last_answer: JourneyResponse | None = None
    """That of the latest write which was acknowledged."""
    last_failure: str = ""
    """Why the latest write that was not acknowledged was not."""
    last_failure_answer: JourneyResponse | None = None
    """None if its request could not be made."""
    failed_setup: list[JourneyResponse | None] = field(default_factory=list)
    """The same for each request of the setup that has never succeeded."""
    last_read: JourneyResponse | None = None
    has_failed_for_now: bool = False
    """That failure may pass by itself."""
    has_setup_failed_for_now: bool = False
    lock: threading.Lock = field(default_factory=threading.Lock)
    _setup_seed: str = field(default_factory=secrets.token_hex)
    """A setup that is repeated has the same UUIDs: another user would not see the earlier writes."""
    _setup_answers: dict[int, JourneyResponse] = field(default_factory=dict)
    _setup_s: float = float("-inf")
    _commands_s: float = float("-inf")
    _may_be_logged_out: bool = False
    _latest: dict[int, JourneyResponse | str] = field(default_factory=dict)
    """By the id of a step: its latest answer, or what has happened instead."""

    def transcript(self) -> str:
        """Says how each step has last been answered."""
        lines = []
        for step in self.browser.journey.steps:
            latest = self._latest.get(id(step), f"{step} was not sent")
            lines.append(latest if isinstance(latest, str) else self.browser.describe(cast("Request", step), latest))
        return "\n".join(lines)

    @property
    def last_failure_status(self) -> int:
        """0 if there was no answer."""
        return self.last_failure_answer.response.status if self.last_failure_answer else 0

    @property
    def is_rate_limited(self) -> bool:
        """Whether the latest failure, or the latest read, only says that sim asks too often."""
        read_status = self.last_read.response.status if self.last_read else 0
        return HTTPStatus.TOO_MANY_REQUESTS in {self.last_failure_status, read_status}

    def set_up(self) -> list[str]:
        """Sends the ``setup`` requests, and describes those that failed. Raises SimError when sim's own means fail.

        It goes on after a failure, and keeps that step's earlier answer: to register a user works only once.
        """
        failures = []
        self.failed_setup = []
        self.has_setup_failed_for_now = False
        # An account goes with a server's data.
        since_commands_s = self.browser.site.clock.now_s() - self._commands_s
        repeats_commands = self._may_be_logged_out and since_commands_s > _MIN_COMMAND_INTERVAL_S
        occasion = _Occasion("", self._setup_seed)
        for number, step in enumerate(self.browser.journey.setup):
            earlier = [answer for other, answer in sorted(self._setup_answers.items()) if other < number]
            try:
                if isinstance(step, Request):
                    self._setup_answers[number] = self._send(step, occasion, earlier, _SETUP_TIMEOUT_S)
                elif repeats_commands or not (self.acknowledgement or number in self._setup_answers):
                    self._setup_answers[number] = self._run(step, occasion, earlier)
            except _StepError as error:
                self.has_setup_failed_for_now |= error.is_transient
                failures.append(f"setup {type(step).__name__.lower()} {number + 1}: {error.what}")
                if number not in self._setup_answers:
                    self.failed_setup.append(error.answer)
        self._setup_s = self.browser.site.clock.now_s()
        self._may_be_logged_out = False
        return failures

    def fork(self, site: JourneySite, *, with_cookies: bool) -> JourneySession:
        """Returns a copy for one write beside others. It shares the login and the ``read_values``."""
        browser = self.browser.fork(site, with_cookies=with_cookies)
        return replace(self, browser=browser, lock=threading.Lock(), _latest={}, _may_be_logged_out=False)

    def log_in_again(self) -> None:
        """Repeats the setup, unless it has just run: a login is slow, and may be rate-limited."""
        if self.browser.site.clock.now_s() - self._setup_s > _MIN_SETUP_INTERVAL_S:
            self.set_up()

    def write(self, id: str) -> OperationResult:  # noqa: A002 - as in LedgerStore
        """Sends one write, and never again. It is OK if acknowledged, and may have taken effect in any other case."""
        try:
            with self.lock:
                if self._may_be_logged_out:
                    self.log_in_again()
                self._write(id)
        except SimError as error:
            self.last_failure = error.what
            self.last_failure_answer = error.answer if isinstance(error, _StepError) else None
            self.has_failed_for_now = not isinstance(error, _StepError) or error.is_transient
            self._may_be_logged_out = not self.has_failed_for_now
            return OperationResult(id, Outcome.INDETERMINATE, error.what)
        return OperationResult(id, Outcome.OK)

    def _write(self, entry_id: str) -> None:
        journey = self.browser.journey
        answers, occasion = self._answers_of_setup(), _Occasion(entry_id, seed=entry_id)
        for request in journey.preparations:
            answers.append(self._send(request, occasion, answers, _REQUEST_TIMEOUT_S))
        answer = self._send(journey.write, occasion, answers, _REQUEST_TIMEOUT_S, follows_redirects=False)
        if why := self._why_not_carried_out(answer):
            raise _StepError(f"{self.browser.describe(journey.write, answer)}: {why}", answer)
        if self.acknowledgement and not self.acknowledgement.matches(answer):
            raise _StepError(self.browser.describe(journey.write, answer), answer)
        if journey.read:
            self.read_values[entry_id] = self._values_for(journey.read, occasion, [*answers, answer])
        self.last_answer = answer

    def prepare_read(self, entry_id: str) -> bool:
        """Lets the ``read`` ask for a write that got no answer. False without a read, or if it needs the answer."""
        read = self.browser.journey.read
        if read is None or any(map(is_time, read.placeholders)):
            return False
        with self.lock:
            try:
                values = self._values_for(read, _Occasion(entry_id, seed=entry_id), self._answers_of_setup())
            except _StepError:
                return False
            self.read_values.setdefault(entry_id, values)
        return True

    def _why_not_carried_out(self, answer: JourneyResponse) -> str:
        journey = self.browser.journey
        if answer.asks_to_repeat:
            return "the application wants the request at that URL"
        # Whoever has just registered is rightly sent to the login.
        texts = texts_in([str(journey.write), journey.write.form, journey.write.json, journey.write.body])
        if answer.asks_to_log_in and not any(map(_SIGN_UP.search, texts)):
            return "the login in its setup has failed" if journey.setup else "it needs a login in its setup"
        return ""

    def _run(self, command: Command, occasion: _Occasion, earlier: Sequence[JourneyResponse]) -> JourneyResponse:
        """Returns its output as an answer. Raises _StepError unless it succeeds."""
        browser = self.browser
        values = self._values_for(command, occasion, earlier)
        try:
            code, output = browser.site.execute(command, [filled(word, values) for word in command.words])
        except SimError as error:
            raise _StepError(f"{command} could not run: {error.what}") from error
        self._commands_s = browser.site.clock.now_s()
        ending = self._latest[id(command)] = f"{command} exited with {code}"
        if code:
            last_error = HttpResponse(body="".join(significant_lines(output, 1)).encode())
            raise _StepError(f"{ending}: {quoted_error(last_error, browser.journey, browser.secrets)}")
        return JourneyResponse(HttpResponse(status=HTTPStatus.OK, body=output.encode()))

    def _send(
        self,
        request: Request,
        occasion: _Occasion,
        earlier: Sequence[JourneyResponse],
        timeout_s: float,
        *,
        follows_redirects: bool = True,
    ) -> JourneyResponse:
        """Raises _StepError unless it succeeds."""
        values = self._values_for(request, occasion, earlier)
        answer = self.browser.send(request, values, timeout_s, follows_redirects=follows_redirects)
        self._latest[id(request)] = answer
        if answer.response.failure or answer.response.status >= HTTPStatus.BAD_REQUEST:
            raise _StepError(self.browser.describe(request, answer), answer)
        if filled(request.contains, values) not in answer.response.text:
            raise _StepError(f"{self.browser.describe(request, answer)}, without what contains says", answer)
        return answer

    def read(self, request: Request, values: Values) -> JourneyResponse:
        """Sends the read with a write's ``values``. Its headers get the tokens of the latest login.

        Raises SimError when sim's own means fail.
        """
        renewed = {name: value for name in self.header_placeholders(request) if (value := self.setup_value(name))}
        self.last_read = self.browser.send(request, {**values, **renewed}, _REQUEST_TIMEOUT_S)
        self._latest[id(request)] = self.last_read
        return self.last_read

    def header_placeholders(self, request: Request) -> set[str]:
        """Those that only its headers take from an answer."""
        in_headers = {name for header in request.headers.values() for name in PLACEHOLDER.findall(header)}
        return {name for name in in_headers if not is_generated(name)} - set(PLACEHOLDER.findall(request.url))

    def setup_value(self, placeholder: str) -> object:
        """The value that the setup's answers have for it; None if they have none."""
        try:
            return values_of([placeholder], self._known_values(), self._answers_of_setup())[placeholder]
        except MissingFieldError:
            return None

    def _answers_of_setup(self) -> list[JourneyResponse]:
        return [answer for _, answer in sorted(self._setup_answers.items())]

    def _known_values(self) -> Values:
        return {**self.from_secrets, **self.browser.cookie_values}

    def _values_for(
        self, request: Request | Command, occasion: _Occasion, answers: Sequence[JourneyResponse]
    ) -> Values:
        contains = request.contains if isinstance(request, Request) else ""
        placeholders = {"id", *request.placeholders, *PLACEHOLDER.findall(contains)}
        generated = generated_values(placeholders, occasion.seed, occasion.now)
        try:
            return values_of(placeholders, {**self._known_values(), **generated, "id": occasion.entry_id}, answers)
        except MissingFieldError as error:
            raise _StepError(f"{request} cannot be sent: {error.what}") from error
