"""What the name of a variable, a key or a field says about its value."""

from __future__ import annotations

import re
from functools import lru_cache

from sim.support.secret_syntax import looks_random

_SECRET_NAME = re.compile(r"PASSWORD|PASSWD|(?<![A-Z])PASS$|PWD|SECRET|TOKEN|COOKIE|CREDENTIAL|(?:^|[_.-])KEY$")
_ABOUT_A_SECRET = re.compile(
    r"[_.-](?:FILE|PATH|DIR|NAME|TTL|URL|URI|LENGTH|ENABLED|LIFETIME|TIMEOUT|HEADER|COMPLEXITY|POLICY|ALGO|ALGORITHM)$"
    r"|[_.-]MODE$|ALLOW|RANDOM"
)
_KINDS_OF_KEY = (
    "API|APP|ACCESS|ACCOUNT|AUTH|CLIENT|COOKIE|ENCRYPTION|HMAC|JWT|LICEN[CS]E|MASTER|PRIVATE|SECRET|SESSION|SHARED"
    "|SIGNING|WEBHOOK"
)
_ENDS_LIKE_A_SECRET = re.compile(
    rf"""(?: PASSWORD | PASSWD | PASS_?PHRASE | PASSCODE | (?<!BY)(?<!COM)(?<!PROXY_)PASS | PWD | TOKEN
        | (?:{_KINDS_OF_KEY})[_.-]?(?:KEY|SECRET) | KEY_BASE
        | (?:^|[_.-])(?:PW|PSK|PIN|SALT|PEPPER|AUTHORIZATION)
    ) S? (?:[_.-]?\d+)? $""",
    re.VERBOSE,
)
_SECRET_OR_SETTING = re.compile(r"(?:^|[_.-])(?:AUTH|CREDS|KEYS|PAT|JWT|BEARER|SIG|SIGNATURE)$")
_SECRET_OR_REFERENCE = re.compile(r"(?:^|[_.-])(?:KEY|SECRET|CREDENTIALS?|COOKIE)$")
_PUBLIC_SETTING = re.compile(
    r"(?:^|[_.-])(?:USER(?:_?NAME)?|NAME(?:SPACE)?|ID|HOST(?:NAME)?S?|SERVERS?|ADDR(?:ESS)?|PORT|DB|DBNAME|DATABASE"
    r"|SCHEMA|VHOST|QUEUE|TOPIC|REGION|ZONE|BUCKET|ENDPOINT|DOMAIN|URL|URI|PATH|DIR|FILE|PREFIX|EMAIL|FROM|TYPE|MODE"
    r"|LEVEL|ENV(?:IRONMENT)?|VERSION|TAG|IMAGE|REPOSITORY|REGISTRY|DRIVER|PROVIDER|OVERRIDE|CLASS)$"
)
_ONLY_NAMES = re.compile(
    r"""(?: [a-z](?:Name|Namespace|Refs?|File|Path|Class) | :existing\w*Secret\w* | [pP]ullSecrets? | :topologyKey
        | \.io/[\w-]*secret | :(?:labels|matchLabels|nodeSelector|selector):[^:]+
        | :(?:tolerations|taints|\w*[eE]xpressions|matchFields|\w+Refs?|extract|existing\w*Secret):key
        | :(?:secret|configMap):items:key
        | ^:spec(?!.*:values).*:(?:data:secretKey|(?:username|password|credentials|\w+Secret):key)
    ):$""",
    re.VERBOSE,
)
_WORD_START = re.compile(r"(?<=[a-z])(?=[A-Z])")
_SETTING = re.compile(r"[A-Za-z_ ,-]*")
_OBJECT_OR_KEY = re.compile(r"[a-z0-9./_-]+|[A-Z_]+|[A-Za-z]+")
_NAMES_A_CHOICE = re.compile(r"^(?:USE|ENABLE|DISABLE|REQUIRE|SKIP|MAX|MIN|NUM|HAS|IS)_|_(?:OF|PER|MAX|MIN|USE)_")
_ENDS_LIKE_A_PASSWORD = re.compile(r"(?:PASSWORD|PASSWD|PASS|PWD)(?:[_.-](?:\d+|PROD\w*|STAG\w*|DEV|TEST))?$")
_OTHER_SECRETS = re.compile(r"SECRET$|ERLANG[_.-]COOKIE$")
_QUANTITY = re.compile(
    r"-?\d{1,9}(?:\.\d+)?|(?:\d+(?:\.\d+)? ?(?:ms|[smhdwy]|(?:sec|min|hour|day|week)\w*))+|PT?\d\w{1,8}"
)
_SWITCH = re.compile(r"[tfyn01]|on|off|enabled|disabled|auto|always|never|optional|required", re.IGNORECASE)
_PLAIN_WORDS = re.compile(r"[_.]*(?:(?:[A-Z]?[a-z]{1,14}|[A-Z]{1,14})\d{0,3}(?:[ _.,:/-]+|$))+")
_CACHED_NAMES = 8192


def names_a_secret(name: str) -> bool:
    """Whether a variable or a key of this name surely holds a password or its like. A finding may rest on that."""
    return bool(_SECRET_NAME.search(name.upper())) and not _ABOUT_A_SECRET.search(name.upper())


def is_a_setting(name: str, value: str) -> bool:
    """Whether a variable whose name mentions a secret only says something about one, such as its lifetime or format.

    The last word of a name says what it holds. A weak password is a plain word too, so both must agree.
    """
    words = _words(name)
    if _SWITCH.fullmatch(value):
        return True
    is_plain = bool(_QUANTITY.fullmatch(value) or _PLAIN_WORDS.fullmatch(value)) and not looks_random(value)
    forms = (_ENDS_LIKE_A_PASSWORD, _ENDS_LIKE_A_SECRET, _OTHER_SECRETS)
    return is_plain and bool(_NAMES_A_CHOICE.search(words) or not any(form.search(words) for form in forms))


def may_be_secret(name: str, value: str) -> bool:
    """Whether a variable, an option or a setting may hold one. That is enough to keep its value out of the output."""
    return may_name_a_secret(name) or bool(_SECRET_OR_SETTING.search(_words(name)) and not _SETTING.fullmatch(value))


@lru_cache(_CACHED_NAMES)
def may_name_a_secret(name: str) -> bool:
    """The same, whatever the value."""
    words = _words(name)
    return names_a_secret(words) or bool(_ENDS_LIKE_A_SECRET.search(words) and not _ABOUT_A_SECRET.search(words))


def is_secret_field(path: str, name: str, value: str) -> bool:
    """The same for a field of an object or of a chart's values, where ``tlsSecret`` or ``key`` only names one."""
    if not _may_be_secret_field(name) or only_names(path):
        return False
    if _ENDS_LIKE_A_SECRET.search(_words(name)):
        return True
    is_a_name = _OBJECT_OR_KEY.fullmatch(value) and not looks_random(value)
    return not is_a_name and not name.startswith("checksum")


def only_names(path: str) -> bool:
    """Whether the field at a path such as ``:spec:tolerations:key:`` holds the name of something."""
    return bool(_ONLY_NAMES.search(path))


@lru_cache(_CACHED_NAMES)
def names_a_public_setting(name: str) -> bool:
    """Whether it names a host, a user or the like, which people keep in a Secret beside the password."""
    return bool(_PUBLIC_SETTING.search(_words(name))) and not may_name_a_secret(name)


@lru_cache(_CACHED_NAMES)
def _may_be_secret_field(name: str) -> bool:
    words = _words(name)
    forms = (_ENDS_LIKE_A_SECRET, _SECRET_OR_REFERENCE, _SECRET_OR_SETTING)
    return any(form.search(words) for form in forms) and not _ABOUT_A_SECRET.search(words)


@lru_cache(_CACHED_NAMES)
def _words(name: str) -> str:
    """``API_KEY`` for ``apiKey``."""
    return _WORD_START.sub("_", name).upper()
