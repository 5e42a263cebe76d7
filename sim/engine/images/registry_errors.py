"""Turns the engine's account of a failed pull into a cause and a next step, without credentials. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass

from sim.engine.images.reference import registry_of
from sim.support.redaction import MARK, without_values

# A status code stands alone: 429 and 401 also occur in ports, digests and sizes.
_STATUS = r"(?:status(?: code)?|http|code):? "
RATE_LIMITED = re.compile(rf"toomanyrequests|too many requests|{_STATUS}429\b|rate limit", re.IGNORECASE)
_NOT_AUTHORISED = re.compile(
    rf"unauthorized|authentication required|no basic auth credentials|authorization failed|{_STATUS}401\b",
    re.IGNORECASE,
)
_DENIED = re.compile(rf"access denied|requested access|denied:|forbidden|{_STATUS}403\b", re.IGNORECASE)
_NO_SUCH_IMAGE = re.compile(r"manifest unknown|not found|does not exist|name unknown|no such manifest", re.IGNORECASE)
# With the containerd store, this answer ends in "not found" too.
_NO_VARIANT = re.compile(
    r"no matching manifest for|no match for platform|does not (?:provide|match) the specified platform"
)
COLLECTED = re.compile(r"content digest \S+ not found")
"""The containerd store collected the remains of a pull that broke off while the next pull was using them."""
_NO_SPACE = re.compile(r"no space left on device", re.IGNORECASE)
_BROKE_OFF = re.compile(
    r"unexpected EOF|short read|connection reset|verification failed|unexpected commit|failed to copy|byte range",
    re.IGNORECASE,
)
# Errors that mean that the registry could not be reached, as opposed to an answer that refuses the image.
NO_CONNECTION = re.compile(
    r"no such host|connection refused|timeout|timed out|deadline exceeded|unreachable|no route|connection reset|"
    r"temporary failure|server misbehaving|handshake|\bEOF\b|x509|certificate|proxyconnect|HTTP response to HTTPS",
    re.IGNORECASE,
)
_LOGIN_IN_URL = re.compile(r"(?<=://)[^\s/]*@")
_QUERY_IN_URL = re.compile(r"(://[^\s?\"]*\?)[^\s\"]+")  # a link to a layer is signed
_AUTHORIZATION = re.compile(r"\b(Basic|Bearer) [A-Za-z0-9._~+/=-]{8,}")
_LONGEST_EVIDENCE = 300


@dataclass(frozen=True, slots=True)
class PullFailure:
    """With ``for_the_run``, the registry is not asked for further images.

    ``is_absent``: the registry has said itself that it lacks the image, and did not only deny access.
    """

    cause: str
    next_step: str
    for_the_run: bool = False
    is_absent: bool = False


BROKE_OFF = PullFailure("the pull was interrupted", "check the connection to the registry")
UNREACHABLE = PullFailure("registry cannot be reached any more", "check the engine's network", for_the_run=True)
UNREACHABLE_FOR_ONE = PullFailure(
    "the engine cannot connect for this image, though it can for another", "check its proxy and its registry mirrors"
)
"""An engine's mirror may have some images while the registry behind it is out of reach."""


def failure_of(reference: str, error: str, *, logged_in: bool) -> PullFailure:
    """``logged_in``: the request carried credentials for this registry."""
    host = registry_of(reference)
    login = "docker login" if host == "docker.io" else f"docker login {host}"
    if logged_in:
        logout = login.replace("login", "logout", 1)
        limited = "pull again later"
        refused = (
            "the registry rejected the stored credentials (401)",
            f"{login} again, or {logout} for a public image",
        )
    else:
        limited = f"{login} for a higher limit, or pull again later"
        refused = ("the registry asks for a login (401)", login)
    if "@" in reference:
        absent = ("the registry has no image of this digest", "check the digest, or sim images lock")
    else:
        absent = ("the registry has no such image", "check the name and the tag")
    known = {
        RATE_LIMITED: PullFailure("rate limit reached (429)", limited, for_the_run=True),
        _NOT_AUTHORISED: PullFailure(*refused),
        _NO_SPACE: PullFailure("the engine's disk is full", "free some space: docker system df shows what takes it"),
        # Docker Hub answers so for a name that does not exist, too.
        _DENIED: PullFailure("the registry has no such image, or denies access to it", f"check the name, or {login}"),
        COLLECTED: BROKE_OFF,
        _NO_VARIANT: PullFailure("it has no variant for this processor", "build it here, as with --build"),
        _NO_SUCH_IMAGE: PullFailure(*absent, is_absent=True),
        _BROKE_OFF: BROKE_OFF,
        NO_CONNECTION: UNREACHABLE,
    }
    other = PullFailure(f"the pull failed: {error[:_LONGEST_EVIDENCE]}", f"docker pull {reference}")
    return next((failure for wording, failure in known.items() if wording.search(error)), other)


def without_credentials(text: str, secrets: Iterable[str] = ()) -> str:
    """A registry or a proxy may repeat the request in its answer, and the engine quotes URLs."""
    text = _LOGIN_IN_URL.sub(f"{MARK}@", without_values(text, secrets))
    return _AUTHORIZATION.sub(rf"\1 {MARK}", _QUERY_IN_URL.sub(rf"\1{MARK}", text))


def evidence_of(error: str, secrets: Iterable[str]) -> str:
    """Shortened only afterwards: half a password would not be recognised."""
    return without_credentials(error, secrets)[:_LONGEST_EVIDENCE]
