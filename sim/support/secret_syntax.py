"""What the form of a text says about secrets, whatever their values: where one stands, and what can only be one."""

from __future__ import annotations

import re
from collections.abc import Iterator

Span = tuple[int, int]

# What images print before a password or token that they have generated. No manifest has its value.
_ANNOUNCEMENTS = (
    r"GENERATED ROOT PASSWORD: ",  # MySQL, MariaDB, Percona, ArangoDB
    r"A temporary password is generated for \S+: ",  # mysqld --initialize
    r"INFLUXDB_\w+_PASSWORD:",
    r"elasticsearch-reset-password -u elastic`\):\s+",
    r"password to proceed to installation:\s+",  # Jenkins
    r"Root Token: |Unseal Key(?: \d+)?: ",  # Vault
    r"Using generated security password: ",  # Spring Boot
)
_GENERATED = re.compile(rf"(?:{'|'.join(_ANNOUNCEMENTS)})(?!\[redacted\])(\S+)")
_BEFORE_A_PASSWORD = re.compile(
    r"""(?i:pass(?:word|wd|phrase)?|secret|token|key)["']?\s*[=:]\s*["']?"""
    r"""|pass(?:word)? ["']?|\s-p|\s-a |BY ["']|://[^/:@\s]*:"""
)
# It ends at quotes and angle brackets, so that it never reaches from one string of JSON or HTML into the next.
_LOGIN = re.compile(r"""://(?P<user>[^/:@\s"'<>\\,;?#]*)(?::(?P<password>[^/\s"'<>\\?#]*))?@""")
_IN_QUERY = re.compile(r"[?&;](?i:\w{,20}(?:token|password|secret|api_?key|signature)|sig)=([\w%+/=.~-]+)")
_TAKES_A_TOKEN = ("http", "https", "ws", "wss", "nats", "redis", "rediss")
_IN_PLACE_OF_A_PASSWORD = frozenset({"", "x", "x-oauth-basic"})
_PLACEHOLDER = re.compile(r"\$[A-Z_]+|\$[({].*|\{.*|%\w*[(%].*|\*+|…|\[redacted\]|PASSWORD|TOKEN")
_RANDOM = re.compile(r"(?=.*\d.*\d)(?=.*[A-Za-z0-9]{12})(?=.*[A-Za-z])[\w+=-][\w+/=-]{15,}")
_MAX_RANDOM_LENGTH = 4096
_MIN_DISTINCTIVE_LENGTH = 8
_WORDS = re.compile(r"/?[A-Za-z][a-z /_.-]{,10}|[A-Z_ -]{,11}")
_NUMBER = re.compile(r"(?!\d{12})[\d.:+-]+[A-Za-z]{,2}")


def generated_passwords(text: str) -> Iterator[Span]:
    """Yields the places of those that an image announces in its log."""
    for announcement in _GENERATED.finditer(text):
        yield announcement.span(1)


def url_logins(text: str) -> Iterator[Span]:
    """Yields the places of the passwords and tokens in URLs, also in a query or as in ``https://TOKEN@host``."""
    for login in _LOGIN.finditer(text):
        user, password = login["user"], login["password"] or ""
        if password not in _IN_PLACE_OF_A_PASSWORD and not _PLACEHOLDER.fullmatch(password):
            yield login.span("password")
        takes_a_token = password in _IN_PLACE_OF_A_PASSWORD and text.endswith(_TAKES_A_TOKEN, 0, login.start())
        if looks_random(user) or (takes_a_token and is_distinctive(user) and not _PLACEHOLDER.fullmatch(user)):
            yield login.span("user")
    if "?" in text:
        for parameter in _IN_QUERY.finditer(text):
            if is_distinctive(parameter[1]):
                yield parameter.span(1)


def password_starts(text: str) -> set[int]:
    """The positions after words such as ``password=``."""
    return {introduction.end() for introduction in _BEFORE_A_PASSWORD.finditer(text)}


def looks_random(value: str) -> bool:
    """Whether it has the form of a generated key or token."""
    return len(value) <= _MAX_RANDOM_LENGTH and bool(_RANDOM.fullmatch(value))


def is_distinctive(value: str) -> bool:
    """Whether a text cannot have it by chance, as it can a short word, a number or an IP address."""
    return len(value) >= _MIN_DISTINCTIVE_LENGTH and not _WORDS.fullmatch(value) and not _NUMBER.fullmatch(value)
