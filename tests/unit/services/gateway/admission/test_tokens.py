"""Which access tokens the gateway accepts and which it rejects."""

from __future__ import annotations

import base64
import hashlib
import hmac
import json
import time
from datetime import UTC, datetime
from types import SimpleNamespace
from typing import Any

import jwt
import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from hypothesis import given
from hypothesis import strategies as st

from sim.services.gateway.admission.tokens import InvalidToken, Verifier, bearer_token

_SECRET = "a-secret-of-this-test-alone-0123456789"
_NOW_S = time.time()


def _claims(**changes: Any) -> dict[str, Any]:
    claims = {
        "iss": "auth-service",
        "aud": "e-commerce",
        "sub": "user-1",
        "jti": "token-1",
        "iat": int(_NOW_S),
        "nbf": int(_NOW_S),
        "exp": int(_NOW_S) + 9000,
        "email": "ada@example.com",
        "roles": ["customer"],
        "permissions": ["orders.manage"],
    }
    claims.update(changes)
    return {name: value for name, value in claims.items() if value is not ...}


def _verifier() -> Verifier:
    return Verifier(_SECRET, "auth-service", "e-commerce", lambda: _NOW_S)


def _signed(secret: str = _SECRET, algorithm: str = "HS256", **changes: Any) -> str:
    return jwt.encode(_claims(**changes), secret, algorithm=algorithm)


def _handmade(header: Any, claims: Any, key: bytes = _SECRET.encode()) -> str:
    def part(value: Any) -> bytes:
        raw = value if isinstance(value, bytes) else json.dumps(value).encode()
        return base64.urlsafe_b64encode(raw).rstrip(b"=")

    signed = part(header) + b"." + part(claims)
    return (signed + b"." + part(hmac.new(key, signed, hashlib.sha256).digest())).decode()


def _rejection(token: str) -> str:
    with pytest.raises(InvalidToken) as refused:
        _verifier().verify(token)
    return str(refused.value)


def test_valid_token_yields_the_callers_identity_and_permissions() -> None:
    verified = _verifier().verify(_signed())
    assert verified.identity.user_id == "user-1"
    assert verified.identity.token_id == "token-1"
    assert verified.identity.may("orders.manage")
    assert not verified.identity.may("users.manage")
    assert json.loads(verified.encoded)["email"] == "ada@example.com"


@pytest.mark.parametrize(
    ("changes", "why"),
    [
        ({"exp": int(_NOW_S) - 60}, "expired"),
        ({"nbf": int(_NOW_S) + 9000}, "not valid yet"),
        ({"iat": int(_NOW_S) + 9000}, "not valid yet"),
        ({"aud": "somewhere-else"}, "audience"),
        ({"iss": "somebody-else"}, "issuer"),
        ({"sub": ...}, "claim sub"),
        ({"jti": ...}, "claim jti"),
        ({"exp": ...}, "claim exp"),
        ({"iat": ...}, "claim iat"),
        ({"aud": ...}, "claim aud"),
        ({"iss": ...}, "claim iss"),
        ({"sub": ""}, "names nobody"),
        ({"permissions": "users.manage"}, "malformed"),
        ({"permissions": [1]}, "malformed"),
        ({"roles": {"administrator": True}}, "malformed"),
        ({"email": 7}, "malformed"),
        ({"exp": "soon"}, "malformed"),
    ],
)
def test_correctly_signed_token_with_invalid_claims_is_rejected(changes: dict[str, Any], why: str) -> None:
    assert why in _rejection(_signed(**changes))


def test_token_that_expired_a_second_ago_is_accepted(monkeypatch: pytest.MonkeyPatch) -> None:
    """The leeway allows for clocks that differ between pods."""
    token = _signed(exp=int(_NOW_S) - 1)
    # PyJWT reads the machine's clock itself.
    monkeypatch.setattr("jwt.api_jwt.datetime", SimpleNamespace(now=lambda **_: datetime.fromtimestamp(_NOW_S, UTC)))
    assert _verifier().verify(token)


def test_token_with_wrong_key_or_altered_claims_is_rejected() -> None:
    assert "signature" in _rejection(_signed(secret="another-secret-of-nobody-at-all-000000"))
    head, _, signature = _signed().split(".")
    claims = base64.urlsafe_b64encode(json.dumps(_claims(permissions=["users.manage"])).encode()).rstrip(b"=").decode()
    assert "signature" in _rejection(f"{head}.{claims}.{signature}")


@pytest.mark.parametrize("name", ["none", "None", "NONE", "nOnE", "", None])
def test_unsigned_token_is_rejected(name: object) -> None:
    """Covers ``alg: none`` in any spelling, with and without a signature part."""
    for token in (_handmade({"alg": name, "typ": "JWT"}, _claims()),):
        assert _rejection(token)
        assert _rejection(token.rpartition(".")[0] + ".")


@pytest.mark.parametrize("algorithm", ["HS384", "HS512"])
def test_token_signed_with_another_hmac_algorithm_is_rejected(algorithm: str) -> None:
    assert "HS256" in _rejection(_signed(_SECRET * 2, algorithm))
    assert "HS256" in _rejection(_signed(_SECRET, algorithm))


def test_rs256_token_and_hmac_with_a_public_key_are_rejected() -> None:
    """Signing by HMAC with the server's public key is the known algorithm-confusion attack."""
    private = rsa.generate_private_key(public_exponent=65537, key_size=2048)
    public = private.public_key().public_bytes(
        serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo
    )
    assert "HS256" in _rejection(jwt.encode(_claims(), private, algorithm="RS256"))
    assert _rejection(_handmade({"alg": "HS256", "typ": "JWT"}, _claims(), key=public))
    assert _rejection(_handmade({"alg": "RS256", "typ": "JWT"}, _claims(), key=public))


def test_cached_token_is_rejected_once_it_expires() -> None:
    """The signature is verified once, the expiry at every request."""
    now_s = _NOW_S
    verifier = Verifier(_SECRET, "auth-service", "e-commerce", lambda: now_s)
    token = _signed()
    assert verifier.verify(token) is verifier.verify(token)
    now_s += 10_000
    with pytest.raises(InvalidToken, match="expired"):
        verifier.verify(token)


@pytest.mark.parametrize(
    "header",
    [
        b"[" * 3000,
        b"{" * 3000,
        b'{"alg":' + b"9" * 3000 + b"}",
        b"\xff",
        b"{}",
        b"null",
        b'{"alg":"HS256","b64":false}',
    ],
)
def test_malformed_token_header_is_rejected_without_a_crash(header: bytes) -> None:
    """The header is parsed before the signature is checked, so anybody can send these."""
    assert _rejection(_handmade(header, _claims()))


def test_oversized_token_is_rejected() -> None:
    """Otherwise a client could make the gateway hash megabytes."""
    assert "too long" in _rejection("a" * 100_000)


@given(st.one_of(st.text(max_size=100), st.lists(st.text(max_size=20), min_size=3, max_size=3).map(".".join)))
def test_arbitrary_text_as_token_raises_only_invalid_token(token: str) -> None:
    assert _rejection(token)


@pytest.mark.parametrize(
    ("values", "token"),
    [([], None), ([b"Bearer abc"], "abc"), ([b"bearer  abc "], "abc"), ([b"BEARER abc"], "abc"), ([b"Bearer"], "")],
)
def test_bearer_token_is_read_from_the_authorization_header(values: list[bytes], token: str | None) -> None:
    """The scheme's case and spaces around the token do not matter."""
    assert bearer_token(values) == token


@pytest.mark.parametrize("values", [[b"Basic abc"], [b""], [b"Bearer a", b"Bearer b"], [b"Bearer \xff"]])
def test_other_scheme_repeated_header_or_non_ascii_token_is_rejected(values: list[bytes]) -> None:
    with pytest.raises(InvalidToken):
        bearer_token(values)
