"""Finds out once per run, through the engine, which registries answer, and pulls images from them."""

from __future__ import annotations

import json
import os
import threading
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from docker.auth import AuthConfig, encode_header, load_config
from docker.errors import APIError, DockerException
from docker.utils import parse_repository_tag
from docker.utils.json_stream import json_stream
from requests.exceptions import RequestException

from sim.engine.client import UNREADABLE_LOGIN
from sim.engine.images.events import error_in
from sim.engine.images.offline import is_offline
from sim.engine.images.reference import registry_of
from sim.engine.images.registry_errors import (
    BROKE_OFF,
    COLLECTED,
    NO_CONNECTION,
    RATE_LIMITED,
    UNREACHABLE,
    UNREACHABLE_FOR_ONE,
    evidence_of,
    failure_of,
    without_credentials,
)
from sim.engine.images.resolution import ImageUnavailableError

if TYPE_CHECKING:
    import docker

ASK_TIMEOUT_S = 4.5
PATIENT_TIMEOUT_S = 30.0
"""For a slow registry, once an image is needed from it. Longer than the engine waits for a connection."""
STALL_TIMEOUT_S = 300.0
"""A pull without any progress for so long is given up. A slow disk takes minutes to unpack a large layer."""
_SLOW = "does not answer"


@dataclass(slots=True)
class Registries:
    """The state of each registry in this run.

    Thread-safe: one caller queries a registry, the others wait. ``expected`` are references that may be needed: the
    first query covers all their registries at once. ``stop`` ends the pulls that are under way.
    """

    client: docker.DockerClient
    say: Callable[[str], None]
    offline: bool = False
    expected: Sequence[str] = ()
    stop: threading.Event = field(default_factory=threading.Event)
    _next_steps: dict[str, str] = field(default_factory=dict)  # host → what to do about its being unavailable
    _unavailable: dict[str, str] = field(default_factory=dict)  # host → why it cannot be used; "" when it can
    _slow: dict[str, str] = field(default_factory=dict)  # host → the reference that it did not answer about in time
    _asked_about: dict[str, str] = field(default_factory=dict)  # host → the reference of the first question
    _lock: threading.Lock = field(default_factory=threading.Lock)

    def ask(self, references: Iterable[str]) -> None:
        """Query each registry that was not queried before, all in parallel: takes at most ASK_TIMEOUT_S in total."""
        with self._lock:
            first: dict[str, str] = {}
            for reference in references:
                first.setdefault(registry_of(reference), reference)
            new = {host: reference for host, reference in first.items() if host not in self._unavailable}
            if not new:
                return
            if self.offline or is_offline():
                self._unavailable |= dict.fromkeys(new, "not used (offline)")
                return
            self._asked_about |= new
            answers = self._answers(new, ASK_TIMEOUT_S)
            self._slow |= {host: new[host] for host, answer in answers.items() if answer == _SLOW}
            self._record({host: "" if answer == _SLOW else answer for host, answer in answers.items()})

    def unavailable_reason(self, reference: str) -> str:
        """Why the reference's registry cannot be used in this run; empty when it can."""
        self.ask([reference, *self.expected])
        with self._lock:
            if registry_of(reference) in self._slow:
                self.say(f"waiting up to {PATIENT_TIMEOUT_S:.0f} s for {', '.join(self._slow)}")
                self._record(self._answers(self._slow, PATIENT_TIMEOUT_S))
                self._slow.clear()
        return self._unavailable[registry_of(reference)]

    def _answers(self, references: Mapping[str, str], timeout_s: float) -> dict[str, str]:
        with ThreadPoolExecutor(len(references)) as pool:
            answers = pool.map(lambda reference: self._check(reference, timeout_s), references.values())
            return dict(zip(references, answers, strict=True))

    def _record(self, answers: Mapping[str, str]) -> None:
        self._unavailable |= answers
        if unavailable := [f"{host} ({answer})" for host, answer in answers.items() if answer]:
            self.say(f"registries unavailable in this run: {', '.join(unavailable)}")

    def _check(self, reference: str, timeout_s: float) -> str:
        """Any answer counts as available, even a refusal: this question is anonymous, and a pull has a login."""
        api = self.client.api  # its inspect_distribution() takes no timeout
        try:
            answer = api.get(f"{api.base_url}/v{api.api_version}/distribution/{reference}/json", timeout=timeout_s)
        except RequestException as error:
            return _SLOW if "timed out" in str(error).lower() else "not checked: the engine did not answer"
        answered = answer.ok or RATE_LIMITED.search(answer.text)
        return "cannot be reached" if not answered and NO_CONNECTION.search(answer.text) else ""

    def digest(self, reference: str) -> str:
        """The tag's current digest. Raises ImageUnavailableError."""
        self._require(reference)
        login = self._login(reference)
        try:
            return str(self.client.api.inspect_distribution(reference, login or None)["Descriptor"]["digest"])
        except (DockerException, RequestException) as error:
            raise self._failed(reference, _error_text(error), login) from None

    def pull(self, reference: str) -> str:
        """Pull by name or by digest and return the image's ID. Raises ImageUnavailableError.

        The engine names an image only when all of it has arrived, and drops a download when its client hangs up.
        """
        return self._from_hub_mirror(reference) or self._pull(reference)

    def _from_hub_mirror(self, reference: str) -> str:
        """Empty unless Testcontainers' mirror of Docker Hub has the image. A digest cannot be given another name."""
        prefix = os.environ.get("TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX", "")
        if not prefix or "@" in reference or registry_of(reference) != "docker.io":
            return ""
        mirrored = prefix + reference.removeprefix("docker.io/")
        try:
            found = self._pull(mirrored)
            self.client.api.tag(found, *parse_repository_tag(reference))
        except (ImageUnavailableError, DockerException, RequestException) as error:
            if self.stop.is_set():
                raise ImageUnavailableError("interrupted") from None
            if not getattr(error, "is_reported", False):
                self.say(f"{mirrored} (TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX): {getattr(error, 'reason', 'not tagged')}")
            return ""
        return found

    def _pull(self, reference: str) -> str:
        self._require(reference)
        login = self._login(reference)
        self.say(f"pulling {reference}")
        try:
            failure = self._download(reference, login)
            if COLLECTED.search(failure):
                failure = self._download(reference, login)
            if failure:
                raise self._failed(reference, failure, login)
            return str(self.client.api.inspect_image(reference)["Id"])
        except (DockerException, RequestException) as error:
            raise self._failed(reference, _error_text(error), login) from None  # its text may hold credentials

    def _download(self, reference: str, login: Mapping[str, Any]) -> str:
        """The engine's error; empty for none. docker-py's own pull() would wait for ever."""
        api, (repository, tag) = self.client.api, parse_repository_tag(reference)
        stalled = ImageUnavailableError(
            f"{BROKE_OFF.cause}: no progress for {STALL_TIMEOUT_S:.0f} s", next_step=BROKE_OFF.next_step
        )
        progress: dict[str, object] = {}  # layer → its last event, which the containerd store repeats while it waits
        moved_s = time.monotonic()
        try:
            with api.post(
                f"{api.base_url}/v{api.api_version}/images/create",
                params={"fromImage": repository, "tag": tag or "latest"},
                headers={"X-Registry-Auth": encode_header(login)} if login else {},
                stream=True,
                timeout=STALL_TIMEOUT_S,
            ) as answer:
                if not answer.ok:
                    return _message_in(answer.text)
                for event in json_stream(answer.iter_content(None)):
                    if self.stop.is_set():
                        raise ImageUnavailableError("interrupted")
                    if failure := error_in(event):
                        return failure
                    if progress.get(layer := event.get("id", "")) != event:
                        progress[layer], moved_s = event, time.monotonic()
                    elif time.monotonic() - moved_s > STALL_TIMEOUT_S:
                        raise stalled
        except RequestException as error:
            if "timed out" in str(error).lower():
                raise stalled from error
            raise ImageUnavailableError(
                f"{BROKE_OFF.cause}: the engine closed the connection", next_step="sim doctor"
            ) from error
        return ""

    def _require(self, reference: str) -> None:
        if reason := self.unavailable_reason(reference):
            next_step = self._next_steps.get(registry_of(reference), "")
            raise ImageUnavailableError(f"registry {reason}", is_reported=True, next_step=next_step)

    def _login(self, reference: str) -> Mapping[str, Any]:
        """From ``DOCKER_AUTH_CONFIG``, else what ``docker login`` stored; empty for none that can be read."""
        host = registry_of(reference)
        try:
            given = json.loads(os.environ.get("DOCKER_AUTH_CONFIG") or "{}")
            if given and (login := AuthConfig.load_config(None, given).resolve_authconfig(host)):
                return dict(login)
        except UNREADABLE_LOGIN:
            self.say(f"the login for {host} cannot be read from DOCKER_AUTH_CONFIG: continuing without it")
        try:
            return load_config().resolve_authconfig(host) or {}
        except UNREADABLE_LOGIN:
            # A configuration that names a missing helper is common, and public images need no login.
            self.say(
                f"the login for {host} cannot be read (see credsStore in Docker's config.json): continuing without it"
            )
            return {}

    def _failed(self, reference: str, error: str, login: Mapping[str, Any]) -> ImageUnavailableError:
        evidence = evidence_of(error, _secrets_in(login))
        failure = failure_of(reference, without_credentials(error, _secrets_in(login)), logged_in=bool(login))
        host = registry_of(reference)
        if failure is UNREACHABLE and not self._check(self._asked_about[host], ASK_TIMEOUT_S):
            failure = UNREACHABLE_FOR_ONE
        if failure.for_the_run:
            self._unavailable[host] = failure.cause.removeprefix("registry ")
            self._next_steps[host] = failure.next_step
        return ImageUnavailableError(failure.cause, evidence, next_step=failure.next_step, is_absent=failure.is_absent)


def _error_text(error: Exception) -> str:
    """The engine's own words, without docker-py's status line."""
    return str(error.explanation or error) if isinstance(error, APIError) else str(error)


def _message_in(body: str) -> str:
    try:
        return str(json.loads(body)["message"])
    except (ValueError, KeyError, TypeError):
        return body or "the engine gave no reason"


def _secrets_in(login: Mapping[str, Any]) -> list[str]:
    """The helpers' keys are capitalised, those of the configuration file are not."""
    given = {key.lower(): str(value or "") for key, value in login.items()}
    user, password = given.get("username", ""), given.get("password", "")
    return [password, f"{user}:{password}" if password else "", given.get("identitytoken", "")]
