"""The secrets inside a value: a Secret's key often holds a whole file or a DSN, and a program logs a part of it."""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from urllib.parse import unquote

import yaml

from sim.manifests.discover.connections.addresses import addresses_in
from sim.manifests.discover.secret_names import may_be_secret, only_names
from sim.support.secret_syntax import looks_random, url_logins
from sim.support.spellings import is_binary

_IN_ANY_URL = re.compile(r"://[^/:@\s]*:([^/\s\"']+)@")
"""The password of any URL, also a malformed one or one inside another. To redact too much does no harm."""
_IN_WEBHOOK_URL = re.compile(r"://(?:hooks\.slack\.com/services|discord(?:app)?\.com/api/webhooks)/(?:\w+/)+([\w-]+)")
_IN_COMMAND = re.compile(
    r"""(?:--(?:requirepass|masterauth|password)[= ]+|\bmysql\w*\b[^\n|;&]{,500}?\s-p"""
    r"""|\bredis-cli\b[^\n|;&]{,500}?\s-a\s+"""
    r"""|\bmc\s+(?:alias\s+set|config\s+host\s+add)\s+\S+\s+\S+\s+\S+\s+|IDENTIFIED\s+(?:WITH\s+\w+\s+)?BY\s+)"""
    r"""["']?([^\s"'$;\\-][^\s"';\\]*)"""
)
_IN_REDIS_CONF = re.compile(r"""^\s*(?:(?:requirepass|masterauth)\s+["']?|user\s.*?\s>)([^\s"']+)""", re.MULTILINE)
_IN_OTHER_COMMAND = re.compile(
    r"""(?:(?:curl|wget)\b[^\n|;&]{,500}?\s(?:-u|--user)[= ]*["']?[^\s:"']*:"""
    r"""|(?:sshpass|mongo|(?:docker|registry) login)[^\n|;&]{,500}?\s-p\s*["']?|Bearer |uthorization: \w+ )"""
    r"""([^\s"'$;\\-][^\s"';\\]*)"""
)
_FORMS = (
    (_IN_COMMAND, ("--requirepass", "--masterauth", "--password", "-p", "-a", "alias", "config", "IDENTIFIED")),
    (_IN_OTHER_COMMAND, ("-u", "-p", "Bearer ", "uthorization: ")),
    (_IN_ANY_URL, ("@",)),
    (_IN_WEBHOOK_URL, ("hooks",)),
    (_IN_REDIS_CONF, ("requirepass", "masterauth", "user ", "user\t")),
)
"""Each with the words without which it cannot match. To look for those first is many times as fast."""
_OPTION = re.compile(r"""(?<!\S)--?([A-Za-z][\w.-]*) +(?:"([^"\n]*)"|'([^'\n]*)'|([^\s"'-][^\s;]*))""")
_XML_ELEMENT = re.compile(r"<([\w.-]+)>([^<>]+)</")
_QUOTED = r"""(?:"((?:[^"\\\n]|\\.)*)"|'([^'\n]*)'|\{([^{}\n]*)\}"""
_LINE = re.compile(rf"^[ \t]*(?:export +|- +)?([\w.-]+)[ \t]*[=:][ \t]*{_QUOTED}|(\S.*))", re.MULTILINE)
"""Of a .env, INI, TOML or properties file."""
_PAIR = re.compile(rf"""(?<![\w.-])([\w.-]+)["']? ?(?:=|: ) ?{_QUOTED}|([^\s;&,"']+))""")
"""Of a connection string or a query."""
_BASE64 = re.compile(r"[A-Za-z0-9+/]{12,}={0,2}")
_FILE_PATH = re.compile(r"(?:/[a-z0-9_.-]+){2,}")
_HAS_NOTHING_INSIDE = re.compile(r"[\w.-]*|\w+://(?!hooks|discord)[\w.:/-]*")
_MAY_BE_A_DSN = re.compile(r"(?:[wW](?i:ord|d)) *=|@(?:tcp|unix)\(")
_MAY_BE_YAML = re.compile(r":\s|^\s*[{\[]")
_YAML_KEY = re.compile(r"""([\s#{\[-]*)["']?(\w[\w./-]*)["']?:(?:\s|$)""")
_NO_VALUE = re.compile(r"\$\{?\w+\}?|\$\(\w+\)|\{\{.*|[|>][+-]?|null|none|true|false|yes|no|on|off", re.IGNORECASE)
_DEEPEST = 3
_LARGEST_FILE_BYTES = 1 << 16
_CACHED_TEXTS = 16384


def passwords_in(text: str) -> list[str]:
    """The passwords that are written out in connection strings and in the command lines of the usual clients."""
    written = [*_of_connection_strings(text), *_IN_COMMAND.findall(text)]
    return [password for password in written if not password.startswith("$")]


def _of_connection_strings(text: str) -> list[str]:
    return list(dict.fromkeys(address.written_password for address in addresses_in(text) if address.written_password))


def secrets_of_setting(name: str, value: str, *, is_known: bool = False) -> frozenset[str]:
    """Its value if its name says that it is secret, or that ``is_known``; and the secrets inside that value."""
    inside = secrets_inside(value, is_secret=False)
    return inside | _as_secret(value) if is_known or may_be_secret(name, value) else inside


@lru_cache(_CACHED_TEXTS)
def secrets_inside(text: str, *, is_secret: bool) -> frozenset[str]:
    """Returns the secrets in a text of .env, JSON, YAML, INI, XML, URLs, DSNs and command lines.

    They may be within one another, or in base64. ``is_secret``: the text is a Secret's, so a value that looks random
    counts too, whatever its name.
    """
    return frozenset(() if is_binary(text) else _secrets_inside(text, is_secret=is_secret, depth=0))


def _secrets_inside(text: str, *, is_secret: bool, depth: int) -> set[str]:
    found: set[str] = set()
    inner = set(base64_texts(text)) if is_secret else set()
    if not _HAS_NOTHING_INSIDE.fullmatch(text):
        for password in _in_known_forms(text):
            found |= _as_secret(password)
        for name, value in _settings(text):
            if may_be_secret(name, value) or (is_secret and (name == "auth" or looks_random(value))):
                found |= _as_secret(value)
            if name == "auth":  # a registry's: user and password in base64
                found.update(login.partition(":")[2] for login in base64_texts(value))
            inner.add(value)
    if depth < _DEEPEST:
        for value in inner - {text, ""}:
            found |= _secrets_inside(value, is_secret=is_secret, depth=depth + 1)
    return found - {""}


def _in_known_forms(text: str) -> Iterator[str]:
    if _MAY_BE_A_DSN.search(text):
        yield from _of_connection_strings(text)
    for start, end in url_logins(text):
        yield text[start:end]
    for form, words in _FORMS:
        if any(word in text for word in words):
            yield from form.findall(text)


def _as_secret(value: str) -> set[str]:
    """The forms in which a program may log it. None for a placeholder, a switch or the path of a file."""
    if not value or _NO_VALUE.fullmatch(value) or _FILE_PATH.fullmatch(value):
        return set()
    forms = {value, value.strip(), unquote(value)}
    scheme, _, credentials = value.partition(" ")
    if scheme in {"Basic", "Bearer", "Token"}:
        forms |= _as_secret(credentials)
        forms.update(login.partition(":")[2] for login in base64_texts(credentials))
    return forms


def _settings(text: str) -> set[tuple[str, str]]:
    """JSON has nothing but its leaves. YAML may also have comments, or only look like YAML."""
    found = set(leaves(text))
    is_json = bool(found) and text.lstrip().startswith('{"')
    return found if is_json else found.union(_assignments(text))


def _assignments(text: str) -> Iterator[tuple[str, str]]:
    if "=" in text or ":" in text:
        for name, in_double, in_single, in_braces, bare in {*_LINE.findall(text), *_PAIR.findall(text)}:
            yield name, in_double or in_single or in_braces or bare.strip()
            if "#" in bare or ";" in bare:
                yield name, re.split(r"\s[#;]", bare)[0].strip()
            if "\\" in in_double:
                with suppress(ValueError):
                    yield name, json.loads(f'"{in_double}"')
    if " " in text:
        for name, in_double, in_single, bare in _OPTION.findall(text):
            yield name, in_double or in_single or bare
    if "</" in text:
        yield from _XML_ELEMENT.findall(text)


def without_names(text: str) -> str:
    """YAML without the values of the fields that only name something, such as ``secretName``."""
    if ": " not in text:
        return text
    lines = lines_with_paths(text)
    return "\n".join(re.sub(r": +\S+$", ":", line) if only_names(path) else line for path, line in lines)


def lines_with_paths(document: str) -> Iterator[tuple[str, str]]:
    """Each line after the keys that lead to it, such as ``:spec:tolerations:key:``. The YAML may be broken."""
    keys: dict[int, str] = {}
    for line in document.splitlines():
        if key := _YAML_KEY.match(line):
            keys = {column: name for column, name in keys.items() if column < key.end(1)} | {key.end(1): key[2]}
        path = f":{':'.join(keys.values())}:"
        yield (path if key else f"{path}:"), line  # a line without a key is no part of a name above it


def leaves(text: str) -> Iterator[tuple[str, str]]:
    """Yields the texts of JSON and YAML, each with the nearest key above it.

    In a list of ``name`` and ``value``, with that name.
    """
    pending: list[tuple[str, object]] = []
    if len(text) <= _LARGEST_FILE_BYTES and ":" in text and _MAY_BE_YAML.search(text):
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
