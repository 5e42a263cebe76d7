"""Forged access tokens: each differs from a valid one in a single aspect."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial

import jwt

from sim.scenario import ScenarioContext


def forgeries(context: ScenarioContext, token: str) -> Mapping[str, str]:
    """Name → forged token, each different from ``token`` in a single aspect."""
    facts = context.plan.of_kind("gateway")[0].facts
    key = context.servers.secret(facts["jwt_secret"])
    algorithm = jwt.get_unverified_header(token)["alg"]
    claims = jwt.decode(token, options={"verify_signature": False})
    signed = partial(jwt.encode, key=key, algorithm=algorithm)
    header, _, signature = token.split(".")
    promoted = signed({**claims, "permissions": ["users.manage"]}).split(".")[1]
    return {
        "forged": jwt.encode(claims, f"{key}x", algorithm),
        "promoted": f"{header}.{promoted}.{signature}",
        "unsigned": jwt.encode(claims, "", "none"),
        "expired": signed({**claims, "iat": claims["iat"] - 7200, "exp": claims["iat"] - 3600}),
        "elsewhere": signed({**claims, "aud": "another-shop"}),
        "imposter": signed({**claims, "iss": "another-service"}),
    }
