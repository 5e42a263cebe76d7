"""Why a pull failed, from the words of both kinds of engine, and no credentials in what is shown."""

from __future__ import annotations

import base64

import pytest

from sim.engine.images.registry_errors import evidence_of, failure_of

_IMAGE = "registry.example:4429/shop/cart:1"
_URL = "https://registry.example:429/v2/shop/cart/manifests/1"


@pytest.mark.parametrize(
    ("error", "cause", "next_step"),
    [
        ("toomanyrequests: You have reached your pull rate limit.", "(429)", "docker login registry.example:4429"),
        (f"unexpected status from HEAD request to {_URL}: 429 Too Many Requests", "(429)", "later"),
        ("unauthorized: authentication required", "asks for a login (401)", "docker login registry.example:4429"),
        (f'Head "{_URL}": no basic auth credentials', "asks for a login (401)", "docker login"),
        ("pull access denied for cart, repository does not exist or may require 'docker login'", "denies", "name"),
        ("manifest for cart:1 not found: manifest unknown", "no such image", "tag"),
        ("unexpected EOF", "was interrupted", "connection"),
        ("failed to check image: content digest sha256:c337: not found", "was interrupted", "connection"),
        ("failed to copy: short read: expected 401 bytes but got 429: unexpected EOF", "was interrupted", "connection"),
        ("failed to copy: write /var/lib/docker/x: no space left on device", "disk is full", "docker system df"),
        (f'Get "{_URL}": dial tcp 127.0.0.1:401: connect: connection refused', "cannot be reached", "network"),
        ("no matching manifest for linux/arm64/v8", "no variant for this processor", "--build"),
        ("unsupported media type text/html", "unsupported media type", "docker pull"),
    ],
)
def test_each_failure_has_its_cause_and_a_next_step(error: str, cause: str, next_step: str) -> None:
    failure = failure_of(_IMAGE, error, logged_in=False)
    assert cause in failure.cause
    assert next_step in failure.next_step


@pytest.mark.parametrize(
    ("error", "is_absent"),
    [
        ("manifest for cart:1 not found: manifest unknown", True),
        ('failed to resolve reference "cart:1": cart:1: not found', True),
        (
            "no matching manifest for linux/arm64/v8 in the manifest list entries: no match for platform: not found",
            False,
        ),
        ("pull access denied for cart, repository does not exist or may require 'docker login'", False),
    ],
)
def test_an_image_is_absent_only_if_its_registry_says_so(error: str, *, is_absent: bool) -> None:
    assert failure_of(_IMAGE, error, logged_in=False).is_absent is is_absent


def test_a_stored_login_that_is_rejected_is_named_as_the_cause() -> None:
    failure = failure_of("redis:7-alpine", "unauthorized: incorrect username or password", logged_in=True)
    assert "rejected the stored credentials" in failure.cause
    assert failure.next_step == "docker login again, or docker logout for a public image"


@pytest.mark.parametrize(
    "error",
    [
        "wrong password sesame-word for anna",
        f"Authorization: Basic {base64.b64encode(b'anna:sesame-word').decode()}",
        "Authorization: Bearer sesame.token.issued",
        'proxyconnect tcp: "http://proxy:sesame@proxy.example:3128"',
        'Get "https://blobs.example/layer?X-Amz-Signature=sesame&x=1": EOF',
        f"{'x' * 292} sesame-word",
    ],
)
def test_evidence_has_no_credentials(error: str) -> None:
    evidence = evidence_of(error, ["sesame-word"])
    assert "[reda" in evidence
    assert "sesame" not in evidence
    assert "c2VzYW1l" not in evidence
    assert "YW5uYTpz" not in evidence


def test_evidence_without_credentials_is_kept() -> None:
    error = f'Get "{_URL}": no basic auth credentials for cart@sha256:0123'
    assert evidence_of(error, ["sesame-word", ""]) == error
