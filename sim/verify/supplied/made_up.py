"""A value that suits a key's meaning, for a key of which nothing else is known."""

from __future__ import annotations

import re

from sim.manifests.discover.supplied import MADE_UP_DOMAIN
from sim.manifests.read.encrypted import PARSED_BY_API_SERVER, generated_password
from sim.verify.supplied.authority import authority_certificate, issue
from sim.verify.supplied.names import ConnectionPart, read_name, words_of

_UNKNOWN_HOST = f"unknown.{MADE_UP_DOMAIN}"
_BY_ROLE = {
    ConnectionPart.URL: f"http://{_UNKNOWN_HOST}",
    ConnectionPart.HOST: _UNKNOWN_HOST,
    ConnectionPart.PORT: "8080",
    ConnectionPart.USER: "app",
    ConnectionPart.DATABASE: "app",
}
_BY_LAST_WORDS = {
    "SENTRY_DSN": f"http://sim@{_UNKNOWN_HOST}/1",
    "JSON": "{}",
    "YAML|YML|CONF|CNF|INI|TOML|PROPERTIES|SH": "",
    "EMAIL|EMAIL_ADDRESS|FROM|FROM_ADDRESS": f"sim@{MADE_UP_DOMAIN}",
    "ENABLED?|DISABLED?|DEBUG|SSL|TLS|SECURE": "false",
    "TIMEOUT|TTL|SIZE|COUNT|LIMIT|WORKERS|THREADS|CONCURRENCY|POOL|RETRIES|INTERVAL|SECONDS|MS|MAX|MIN": "5",
    "LEVEL": "info",
    "ENV|ENVIRONMENT": "production",
    "REGION": "us-east-1",
    "DOMAIN": MADE_UP_DOMAIN,
    "BUCKET": "app",
}
_AUTHORITY_WORDS = frozenset({"CA", "CACERT", "ROOT", "BUNDLE"})
_PRIVATE_KEY = re.compile(r"\.key$|key\.pem$|private.?key$", re.IGNORECASE)
_CERTIFICATE = re.compile(r"(?:\.crt|\.pem|cert|certificate)$", re.IGNORECASE)


def made_up_value(key: str, variable: str = "") -> str:
    """``variable`` reads the key, and its name is asked first. Without any meaning, the value is a password."""
    if key in PARSED_BY_API_SERVER:
        return PARSED_BY_API_SERVER[key]
    for name in filter(None, (variable, key)):
        if (value := _by_meaning(name)) is not None:
            return value
    return generated_password()


def _by_meaning(name: str) -> str | None:
    if _PRIVATE_KEY.search(name):
        return issue(_UNKNOWN_HOST).key
    words = words_of(name)
    if words[-1:] == ["CA"] or (_CERTIFICATE.search(name) and not _AUTHORITY_WORDS.isdisjoint(words)):
        return authority_certificate()
    if _CERTIFICATE.search(name):
        return issue(_UNKNOWN_HOST).certificate
    joined = "_".join(words)
    for ending, value in _BY_LAST_WORDS.items():
        if re.search(f"(?:^|_)(?:{ending})$", joined):
            return value
    role = read_name(name).role
    if role is ConnectionPart.PASSWORD:
        return generated_password()
    return _BY_ROLE.get(role) if role else None
