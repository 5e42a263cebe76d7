"""How applications name an S3 server, its buckets and their keys. Without an endpoint, an SDK goes to Amazon."""

from __future__ import annotations

import re
from collections.abc import Iterator

from sim.servers.discovered.conventions import ClientConfiguration, Conventions, Needs
from sim.servers.discovered.managed import Account

PORT, TLS_PORT = 9000, 443
_HTTP_PORT = 80
_AMAZON = "s3.amazonaws.com"
_FIRST_REGION = "us-east-1"
"""A client that asks MinIO where a bucket is goes there."""
_AMAZONS_HOST = re.compile(r"(?:(?P<bucket>.+)\.)?(?P<domain>s3(?:[.-](?:dualstack\.)?[a-z0-9-]+)?\.amazonaws\.com)")
_S3 = r"S3|MINIO|R2|OBJECT_?STOR(?:E|AGE)"
_OF_S3 = rf"(?:^|_)(?:{_S3}|AWS)(?:_|$)"
_ENDPOINT = r"ENDPOINT(?:_UR[LI]|_OVERRIDE)?"
_NAMED_ENDPOINT = re.compile(
    rf"(?:^|_)(?:{_S3})_(?:\w+_)?(?:{_ENDPOINT}|BUCKET_URL)$|(?:^|_)ENDPOINT(?:_URL)?_S3$"
    rf"|(?:^|_)(?:{_S3})_(?:(?:SERVER|SERVICE|API|STORAGE)_)?(?:UR[LI]|HOST(?:_?NAME)?|SERVER|ADDR(?:ESS)?)$"
)
_FOR_BROWSERS = re.compile(r"PUBLIC|EXTERNAL|CDN|ALIAS|BROWSER|CONSOLE|WEBSITE|(?:^|_)STS_")
_BUCKET = r"(?:^|_)BUCKETS?(?:_?NAMES?)?(?:_|$)"
_NO_BUCKET = re.compile(
    r"(?:^|_)(?:INFLUX(?:DB)?|COUCHBASE|GCS|GS|GCP|GOOGLE|FIREBASE|AZURE|NATS|RATE|RATELIMIT|LIMITER|HISTOGRAM)_"
    r"|_(?:REGION|LOCATION|ENDPOINT|HOST|URL|DOMAIN|PREFIX|PATH|FOLDER|ACL|POLICY|KEY|ID|SECRET|STYLE|LOOKUP|TYPE|SIZE)$"
)
_BUCKET_NAME = r"[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]"
_BUCKET_URL = re.compile(rf"\bs3[an]?://({_BUCKET_NAME})(?![\w:@.$-])")
_STORAGE = rf"(?:^|_)(?:{_S3}|AWS|STORAGE|BUCKET|SPACES)_(?:\w+_)?"
_ACCESS_KEY = (
    rf"(?<!SECRET_)ACCESS_?KEY_?ID$|{_STORAGE}(?<!SECRET_)ACCESS_?KEY$"
    rf"|(?:^|_)(?:{_S3}|AWS)_(?:KEY(?:_ID)?|(?:ROOT_)?USER)$"
)
_SECRET_KEY = (
    rf"SECRET_?ACCESS_?KEY$|{_STORAGE}(?:SECRET(?:_?KEY)?|ACCESS_(?:KEY_)?SECRET)$"
    rf"|(?:^|_)(?:{_S3})_(?:ROOT_)?PASSWORD$"
)
_REGION = r"(?:^|_)REGION(?:_NAME|_STATIC)?$"
_TLS = rf"{_STORAGE}(?:SSL|TLS|SECURE|HTTPS)(?:_ENABLED)?$"
_DRIVER = r"(?:STORAGE|FILESYSTEM|UPLOADS?)(?:_(?:TYPE|DRIVER|DISK|BACKEND|PROVIDER|SERVICE))?$"
_OTHER_DRIVERS = frozenset({"local", "disk", "file", "filesystem", "fs", "public", "memory", "gcs", "google", "azure"})
_OWN_ENDPOINT = re.compile(r"endpoint[-_]?url|\bminio\b", re.IGNORECASE)
_ROLE_KEY = "sim-cloud-role"


def _bucket_variables(client: ClientConfiguration) -> dict[str, list[str]]:
    """The buckets by the variables that name them. Those of the command have no name."""
    found = {"": _BUCKET_URL.findall(client.command)}
    for name, text in client.variables.items():
        found[name] = _BUCKET_URL.findall(text)
        if re.search(_BUCKET, name) and not _NO_BUCKET.search(name) and "://" not in text:
            words = (part.strip().partition("/")[0] for part in text.split(","))
            found[name] = [word for word in words if _is_bucket(word)]
    return {name: buckets for name, buckets in found.items() if buckets}


def _is_bucket(word: str) -> bool:
    return bool(re.fullmatch(_BUCKET_NAME, word)) and not re.fullmatch(r"true|false|none|null|[\d.]+|.*\.\..*", word)


def _is_address(client: ClientConfiguration) -> bool:
    """``STORAGE_ENDPOINT`` is one only beside ``STORAGE_BUCKET``, and ``AWS_ENDPOINT_URL`` beside any bucket."""
    name = client.variable
    if _FOR_BROWSERS.search(name) or _BUCKET_URL.match(client.variables.get(name, "")):
        return False
    if _NAMED_ENDPOINT.search(name):
        return True
    endpoint = re.fullmatch(rf"(\w+_){_ENDPOINT}", name)
    if endpoint is None:
        return False
    prefix = "" if endpoint[1].endswith("AWS_") else endpoint[1]
    return any(variable.startswith(prefix) for variable in _bucket_variables(client))


def _implied_host(client: ClientConfiguration) -> str:
    """A bucket alone may be another cloud's, and keys alone may be for another of Amazon's services."""
    named = _bucket_variables(client)
    if not named:
        return ""
    texts = "\n".join((client.command, *client.variables.values()))
    is_of_s3 = any(re.search(_OF_S3, name) for name in named) or _BUCKET_URL.search(texts)
    has_account = client.names(rf"{_ACCESS_KEY}|^AWS_(?:DEFAULT_)?REGION$|^AWS_ROLE_ARN$")
    return _AMAZON if (is_of_s3 or has_account) and not _OWN_ENDPOINT.search(texts) else ""


def _is_unused(client: ClientConfiguration) -> bool:
    drivers = set(map(str.lower, client.texts(_DRIVER)))
    is_chosen = any(re.fullmatch(r"s3|minio|amazon|aws|r2", text.lower()) for text in client.variables.values())
    if drivers and drivers <= _OTHER_DRIVERS and not is_chosen:
        return True
    variables = [client.variable] if client.variable else _bucket_variables(client)
    return all(client.is_switched_off(rf"(?:AWS_)?(?:{_S3})(?:_STORAGE)?", name) for name in variables)


def _keys(client: ClientConfiguration) -> Iterator[tuple[str, str]]:
    if client.account.user and client.account.password:
        yield client.account.user, client.account.password
    for name in client.names(_ACCESS_KEY):
        if secret := client.text(_SECRET_KEY, near=name):
            yield client.variables[name], secret


def _amazons_domains(client: ClientConfiguration) -> Iterator[str]:
    yield _AMAZON
    regions = (text for text in client.texts(_REGION) if re.fullmatch("[a-z0-9-]{1,40}", text))
    for region in (*regions, _FIRST_REGION):
        yield from (f"s3{form}{region}.amazonaws.com" for form in (".", ".dualstack.", "-"))


def _place(client: ClientConfiguration, buckets: list[str]) -> tuple[list[str], list[str]]:
    """The domains below which the buckets are hosts, and the buckets with the one that the endpoint may begin with."""
    if amazons := _AMAZONS_HOST.fullmatch(client.host):
        return [amazons["domain"], *_amazons_domains(client)], [*buckets, *filter(None, [amazons["bucket"]])]
    if re.fullmatch(r"[\d.]*", client.host):
        return [], buckets
    first, _, domain = client.host.partition(".")
    return [domain if first in buckets and "." in domain else client.host], buckets


def _client_variables(client: ClientConfiguration, *, has_keys: bool) -> dict[str, str]:
    """In production a cloud role gives it keys and a region. MinIO rejects a session token beside lasting keys."""
    variables = {}
    if not has_keys:
        variables = {"AWS_ACCESS_KEY_ID": _ROLE_KEY, "AWS_SECRET_ACCESS_KEY": client.spare_password}
    if not has_keys and not client.names("^AWS_(?:DEFAULT_)?REGION$"):
        variables |= dict.fromkeys(("AWS_REGION", "AWS_DEFAULT_REGION"), client.text(_REGION) or _FIRST_REGION)
    if client.names("^AWS_SESSION_TOKEN$"):
        variables["AWS_SESSION_TOKEN"] = ""
    return variables


def _needs(client: ClientConfiguration) -> Needs:
    named = [bucket for buckets in _bucket_variables(client).values() for bucket in buckets]
    domains, buckets = _place(client, [*named, *filter(_is_bucket, [client.account.database])])
    keys = list(_keys(client))
    accounts = [Account(*pair) for pair in keys or [(_ROLE_KEY, client.spare_password)]]
    stated = (client.tls, {"https": True, "http": False}.get(client.scheme), client.flag(_TLS))
    uses_tls = next((each for each in stated if each is not None), client.port in {0, TLS_PORT})
    is_unusual = client.port not in {0, _HTTP_PORT, TLS_PORT}
    return Needs(
        ports={client.port: TLS_PORT if uses_tls else PORT} if is_unusual else {},
        chosen_port=TLS_PORT if uses_tls else _HTTP_PORT,
        hosts=[*domains, *(f"{bucket}.{domain}" for domain in domains for bucket in buckets)],
        accounts=[*accounts, *(Account(database=bucket) for bucket in buckets)],
        variables=_client_variables(client, has_keys=bool(keys)),
        may_use_tls=uses_tls,
    )


def _address_text(client: ClientConfiguration) -> str:
    """MinIO's SDKs take an endpoint without a scheme, and Amazon's take a URL."""
    has_own_port = client.port not in {_HTTP_PORT, TLS_PORT}
    place = f"{client.host}:{client.port}" if has_own_port else client.host
    if not re.search(r"(?:HOST|HOST_?NAME|SERVER|ADDR|ADDRESS|MINIO_ENDPOINT)$", client.variable):
        return f"{'https' if client.port == TLS_PORT else 'http'}://{place}"
    return client.host if client.names(rf"(?:^|_)(?:{_S3})_PORT$") else place


CONVENTIONS = Conventions(
    is_address=_is_address,
    schemes="|https?",
    implied_host=_implied_host,
    is_unused=_is_unused,
    about=rf"{_OF_S3}|{_BUCKET}|{_ACCESS_KEY}|{_SECRET_KEY}",
    user=_ACCESS_KEY,
    password=_SECRET_KEY,
    usual_values={_REGION: _FIRST_REGION, r"PATH_STYLE(?:_\w+)?$": "true", _TLS: "false"},
    address_text=_address_text,
    needs=_needs,
    ports={PORT: PORT, _HTTP_PORT: PORT, TLS_PORT: TLS_PORT},
)
