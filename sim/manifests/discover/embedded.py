"""The secrets inside a value: a Secret's key often holds a whole file or a DSN, and a program logs a part of it."""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Iterator
from contextlib import suppress
from urllib.parse import unquote

import yaml

from sim.manifests.discover.connections.addresses import addresses_in

_SECRET_NAME = re.compile(r"PASSWORD|PASSWD|(?<![A-Z])PASS$|PWD|SECRET|TOKEN|COOKIE|CREDENTIAL|(?:^|[_.-])KEY$")
_ABOUT_A_SECRET = re.compile(
    r"[_.-](?:FILE|PATH|DIR|NAME|TTL|URL|URI|LENGTH|ENABLED|LIFETIME|TIMEOUT|HEADER|COMPLEXITY|POLICY|ALGO|ALGORITHM)$"
    r"|[_.-]MODE$|ALLOW|RANDOM"
)
_IN_ANY_URL = re.compile(r"://[^/:@\s]*:([^/\s\"']+)@")
"""The password of any URL, also a malformed one or one inside another. To redact too much does no harm."""
_IN_COMMAND = re.compile(
    r"""(?:--(?:requirepass|masterauth|password)[= ]+|\bmysql\w*\b[^\n|;&]*?\s-p|\bredis-cli\b[^\n|;&]*?\s-a\s+"""
    r"""|\bmc\s+(?:alias\s+set|config\s+host\s+add)\s+\S+\s+\S+\s+\S+\s+|IDENTIFIED\s+(?:WITH\s+\w+\s+)?BY\s+)"""
    r"""["']?([^\s"'$;\\-][^\s"';\\]*)"""
)
_IN_REDIS_CONF = re.compile(r"""^\s*(?:(?:requirepass|masterauth)\s+["']?|user\s.*?\s>)([^\s"']+)""", re.MULTILINE)
_FORMS = (_IN_COMMAND, _IN_ANY_URL, _IN_REDIS_CONF)
_QUOTED = r"""(?:"((?:[^"\\\n]|\\.)*)"|'([^'\n]*)'|\{([^{}\n]*)\}"""
_LINE = re.compile(rf"^[ \t]*(?:export +|- +)?([\w.-]+)[ \t]*[=:][ \t]*{_QUOTED}|(\S.*))", re.MULTILINE)
"""Of a .env, INI, TOML or properties file."""
_PAIR = re.compile(rf"""(?<![\w.-])([\w.-]+)["']? ?(?:=|: ) ?{_QUOTED}|([^\s;&,"']+))""")
"""Of a connection string or a query."""
_BASE64 = re.compile(r"[A-Za-z0-9+/]{12,}={0,2}")
_RANDOM = re.compile(r"(?=.*\d.*\d)(?=.*[A-Za-z0-9]{12})(?=.*[A-Za-z])[\w+=-][\w+/=-]{15,}")
_NO_VALUE = re.compile(r"\$\{?\w+\}?|\$\(\w+\)|\{\{.*|[|>][+-]?|null|none|true|false|yes|no|on|off", re.IGNORECASE)
_DEEPEST = 3
_LARGEST_FILE_BYTES = 1 << 16


def names_a_secret(name: str) -> bool:
    """Whether a variable or a key of this name holds a password or its like."""
    return bool(_SECRET_NAME.search(name.upper())) and not _ABOUT_A_SECRET.search(name.upper())


def passwords_in(text: str) -> list[str]:
    """The passwords that are written out in connection strings and in the command lines of the usual clients."""
    written = [*_of_connection_strings(text), *_IN_COMMAND.findall(text)]
    return [password for password in written if not password.startswith("$")]


def _of_connection_strings(text: str) -> list[str]:
    return list(dict.fromkeys(address.written_password for address in addresses_in(text) if address.written_password))


def secrets_inside(text: str, *, is_secret: bool, depth: int = 0) -> set[str]:
    """Returns the secrets in a text of .env, JSON, YAML, INI, URLs and DSNs, also within one another or in base64.

    ``is_secret``: the text is a Secret's, so a value that looks random counts too, whatever its name.
    """
    found = {*_of_connection_strings(text), *(match for form in _FORMS for match in form.findall(text))}
    inner = set(base64_texts(text)) if is_secret else set()
    for name, value in (*_assignments(text), *leaves(text)):
        words = re.sub(r"(?<=[a-z])(?=[A-Z])", "_", name)
        if names_a_secret(words) or (is_secret and (name == "auth" or _RANDOM.fullmatch(value))):
            found.add(value)
        if name == "auth":  # a registry's: user and password in base64
            found.update(login.partition(":")[2] for login in base64_texts(value))
        inner.add(value)
    for secret in inner - {text} if depth < _DEEPEST else ():
        found |= secrets_inside(secret, is_secret=is_secret, depth=depth + 1)
    return {form for secret in found for form in (secret, unquote(secret)) if form and not _NO_VALUE.fullmatch(form)}


def _assignments(text: str) -> Iterator[tuple[str, str]]:
    for name, in_double, in_single, in_braces, bare in (*_LINE.findall(text), *_PAIR.findall(text)):
        yield name, in_double or in_single or in_braces or bare.strip()
        if bare:
            yield name, re.split(r"\s[#;]", bare)[0].strip()
        with suppress(ValueError):
            yield name, json.loads(f'"{in_double}"')


def leaves(text: str) -> Iterator[tuple[str, str]]:
    """Yields the texts of JSON and YAML, each with the nearest key above it.

    In a list of ``name`` and ``value``, with that name.
    """
    pending: list[tuple[str, object]] = []
    if ":" in text and len(text) <= _LARGEST_FILE_BYTES:
        with suppress(yaml.YAMLError, RecursionError):
            loader = getattr(yaml, "CBaseLoader", yaml.BaseLoader)  # every scalar as it is written, and no tags
            pending += [("", document) for document in yaml.load_all(text, loader) if not isinstance(document, str)]
    if not pending and text.lstrip().startswith(("{", "[")):
        with suppress(ValueError, RecursionError):
            pending.append(("", json.loads(text, parse_int=str, parse_float=str)))
    seen: set[int] = set()  # aliases may repeat a node a billion times
    for name, node in pending:
        if isinstance(node, str):
            yield name, node.strip()
        elif isinstance(node, dict | list) and id(node) not in seen:
            seen.add(id(node))
            if isinstance(node, list):
                pending += [(name, item) for item in node]
            else:
                for key, child in node.items():
                    pending.append((str(node.get("name", key) if key == "value" else key), child))


def base64_texts(text: str) -> Iterator[str]:
    """The text that it encodes in base64, if it does."""
    if _BASE64.fullmatch(whole := "".join(text.split())):
        with suppress(ValueError):
            yield base64.b64decode(whole).decode()
