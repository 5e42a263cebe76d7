"""Verifies access tokens by the simulated time."""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache
from typing import Any

import jwt

ALGORITHM = "HS256"
_OPTIONS: Any = {"require": ["exp"], "verify_exp": False, "verify_iat": False, "verify_nbf": False}


def verified(token: str, key: str, *, issuer: str, audience: str, now_s: float) -> Mapping[str, Any] | None:
    """The claims; None for an invalid token."""
    try:
        claims = _claims(token, key, issuer, audience)
        return claims if claims["exp"] > now_s else None
    except (jwt.PyJWTError, ValueError, TypeError):
        return None


@lru_cache(maxsize=1024)
def _claims(token: str, key: str, issuer: str, audience: str) -> Mapping[str, Any]:
    """Cached, since a shopper sends the same token with each request."""
    return jwt.decode(token, key, [ALGORITHM], issuer=issuer, audience=audience, options=_OPTIONS)
