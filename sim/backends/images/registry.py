"""Finds out once per run, through the engine, which registries answer, and pulls images from them."""

from __future__ import annotations

import re
import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from docker.errors import DockerException, ImageNotFound, NotFound
from requests.exceptions import RequestException

from sim.backends.images.events import error_in
from sim.backends.images.reference import registry_of
from sim.backends.images.resolution import ImageUnavailableError

if TYPE_CHECKING:
    import docker

ASK_TIMEOUT_S = 4.5
PATIENT_TIMEOUT_S = 30.0
"""For a slow registry, once an image is needed from it. Longer than the engine waits for a connection."""
_SLOW = "does not answer"
_RATE_LIMITED = re.compile(r"toomanyrequests|too many requests|\b429\b|rate limit", re.IGNORECASE)
_NO_SUCH_IMAGE = re.compile(
    r"manifest unknown|not found|does not exist|name unknown|no such manifest|repository .* denied|requested access",
    re.IGNORECASE,
)
# Errors that mean that the registry could not be reached, as opposed to an answer that refuses the image.
_NO_CONNECTION = re.compile(
    r"no such host|connection refused|timeout|timed out|deadline exceeded|unreachable|no route|connection reset|"
    r"temporary failure|server misbehaving|handshake|\bEOF\b|x509|certificate|proxyconnect|HTTP response to HTTPS",
    re.IGNORECASE,
)


@dataclass(slots=True)
class Registries:
    """The state of each registry in this run.

    Thread-safe: one caller queries a registry, the others wait. ``expected`` are references that may be needed: the
    first query covers all their registries at once.
    """

    client: docker.DockerClient
    say: Callable[[str], None]
    offline: bool = False
    expected: Sequence[str] = ()
    _unavailable: dict[str, str] = field(default_factory=dict)  # host → why it cannot be used; "" when it can
    _slow: dict[str, str] = field(default_factory=dict)  # host → the reference that it did not answer about in time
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
            if self.offline:
                self._unavailable |= dict.fromkeys(new, "not used (offline)")
                return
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
        answered = answer.ok or _RATE_LIMITED.search(answer.text)
        return "cannot be reached" if not answered and _NO_CONNECTION.search(answer.text) else ""

    def digest(self, reference: str) -> str:
        """The tag's current digest. Raises ImageUnavailableError."""
        reason = self.unavailable_reason(reference)
        if reason:
            raise ImageUnavailableError(f"registry {reason}")
        try:
            return str(self.client.api.inspect_distribution(reference)["Descriptor"]["digest"])
        except (DockerException, RequestException) as error:
            raise ImageUnavailableError(self._note_failure(reference, str(error))) from error

    def pull(self, reference: str) -> str:
        """Pull by name or by digest and return the image's ID. Raises ImageUnavailableError."""
        reason = self.unavailable_reason(reference)
        if reason:
            raise ImageUnavailableError(f"registry {reason}", told=True)
        self.say(f"pulling {reference}")
        try:
            for event in self.client.api.pull(reference, stream=True, decode=True):
                if failure := error_in(event):
                    raise ImageUnavailableError(self._note_failure(reference, failure))
            return str(self.client.api.inspect_image(reference)["Id"])
        except (ImageNotFound, NotFound) as error:
            raise ImageUnavailableError(self._note_failure(reference, f"not found: {error.explanation}")) from error
        except (DockerException, RequestException) as error:
            raise ImageUnavailableError(self._note_failure(reference, str(error))) from error

    def _note_failure(self, reference: str, error: str) -> str:
        """Reduce the engine's error to one of a few reasons.

        A registry that stopped answering or limits its rate is not queried again.
        """
        host = registry_of(reference)
        if _RATE_LIMITED.search(error):
            self._unavailable[host] = "rate limit reached (429)"
            return "rate limit reached (429)"
        if _NO_SUCH_IMAGE.search(error):
            return "the registry has no image of this digest" if "@" in reference else "the registry has no such image"
        if _NO_CONNECTION.search(error):
            self._unavailable[host] = "cannot be reached any more"
            return "registry cannot be reached any more"
        return error[:300]
