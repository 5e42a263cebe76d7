"""Whatever in a container's settings may be the address of a server.

:mod:`.hosts` finds only what is certainly one, because findings rest on it. This errs the other way, for consent.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from ipaddress import ip_address

from sim.manifests.discover.secret_names import names_a_secret
from sim.manifests.discover.settings import Setting, settings_of
from sim.servers.discovered.container import Container

STORE_WORDS = (
    "DB|DATABASE|DATASOURCE|SQL|MYSQL|MARIADB|MSSQL|SQLSERVER|ORACLE|PG|POSTGRES(?:QL)?|COCKROACH(?:DB)?|MONGO(?:DB)?"
    "|REDISS?|VALKEY|MEMCACHED?|AMQPS?|RABBIT(?:MQ)?|KAFKA|NATS|MQTTS?|STOMP|PULSAR|BEANSTALKD?|ETCD|ZOOKEEPER|ZK"
    "|ELASTIC(?:SEARCH)?|OPENSEARCH|SOLR|MEILI(?:SEARCH)?|CASSANDRA|CLICKHOUSE|COUCH(?:DB|BASE)|NEO4J|BOLT|QDRANT"
    "|INFLUX(?:DB)?|DYNAMO(?:DB)?|S3|SQS|MINIO|LDAPS?|S?FTP|BROKERS?|QUEUE|KV"
)
"""What schemes, ports and settings are called that lead to a server with data."""
_STORE = re.compile(
    rf"(?:^|_)(?:{STORE_WORDS}|CACHE|STORE|STORAGE|VAULT|CONSUL|DSN|CONNECTION_?STRINGS?)(?:HOST|_|$)", re.IGNORECASE
)
_HOLDS_HOSTS = re.compile(
    r"(?:(?<!_V)(?<!^V)HOSTS?|HOST_?NAMES?|ADDRS?|ADDRESS(?:ES)?|ENDPOINTS?|UR[LI]S?|DSN|BROKERS|CONTACT_?POINTS"
    r"|REPLICAOF|SLAVEOF|^H)(?:_(?:\d+|RO|RW|READ|WRITE|PRIMARY|REPLICA))?$"
)
_MAY_HOLD_HOSTS = re.compile(
    rf"(?:^|_)(?:{STORE_WORDS}|SERVERS?|NODES|SEEDS|PEERS?|UPSTREAM|TARGET|PRIMARY|MASTER|SOURCE|SERVICE|REMOTE|FQDN)$"
    r"|(?:^|_)HOST_"
)
_NOT_CONNECTED_TO = re.compile(
    r"(?:^|_)(?:ALLOW(?:ED)?|TRUSTED|BIND|LISTEN(?:ERS)?|ADVERTISED?|CORS|CSRF|ORIGINS|COOKIE|NO_PROXY|VIRTUAL_HOST"
    r"|ROOT_HOST|XMLNS|RESOLVER)(?:_|$)|(?:^|_)(?:VERSION|IMAGE|TAG|MODULE)$|^(?:(?:APP|PUBLIC|SITE)_URL|SERVER_NAME)$"
)
_LEADING_NAME = re.compile(r"""[\s"'-]*([\w-]+)["']?(?:\s|=|: )""")
_URL = re.compile(r"""(?<![\w+])([A-Za-z][\w+]{0,30})://([^\s"'<>/?#\\]*)((?:(?![,;=]\w+://)[^\s"'<>])*)""")
_LOCAL_SCHEMES = re.compile(r"file|unix|sqlite|duckdb|classpath|memory|locmem|php$|null|sync|doctrine", re.IGNORECASE)
_HOST = re.compile(r"(?:tcp:)?(?:\[([\da-f:.]+)\]|([a-z\d][\w.-]{0,252}))(?::\d{1,5})?(?:[/\\]\S*)?", re.IGNORECASE)
_IN_A_DSN = re.compile(r"(?:\btcp\(|:@(?://)?)([\w.-]+)")
_WORD = re.compile(r"(?<![\w./$-])(@?)([A-Za-z\d][\w.-]{0,252})(:\d{2,5}\b)?(?![\w.@=(-])")
_IPV6 = re.compile(r"\[([\da-fA-F]*:[\da-fA-F:]+)\]")
_DOMAIN = re.compile(
    r"\.(?:com|net|org|edu|gov|io|co|cloud|tech|internal|intra|local|svc|corp|lan|consul|example|test|invalid"
    r"|ai|eu|us|uk|de|fr|nl|ch|se|ca|au|jp|cn|br)$"
)
_FILE_NAME = re.compile(
    r"\.(?:db|sqlite3?|json|ya?ml|toml|ini|conf|cnf|sock|log|txt"
    r"|py|[cm]?js|ts|sh|rb|ru|php|jar|war|dll|exe|xml|html|csv|sql|cfg|env|pem|crt|key|pid|rdb|aof|properties)$"
)
_DOTTED_NAME = re.compile(r"(?:[a-z\d][a-z\d-]*\.)+[a-z][a-z\d-]+\.?")
_MODULE = re.compile(r"\.(?:main|[aw]sgi|settings|tasks|celery|worker|server)$")
_NAMES_SOMETHING_ELSE = re.compile(
    r"(?:^|_)(?:[AM]|APP|CLASS|PACKAGE|HANDLER|ENGINE|DRIVER|SETTINGS|CONFIG|LOGGER|FILE|PATH|USER|KEY|ID|PREFIX|TYPE"
    r"|QUEUES?|TOPICS?|EXCHANGE|SUBJECT|CHANNEL|GROUP|TABLE|INDEX)$|NAME$"
)
_NO_HOST = re.compile(r"(?:.*\.)?localhost|true|false|yes|no|on|off|null|none|auto|[\d.]+")
_PLACEHOLDER = re.compile(r"[$%{`]")
_CLOUD_RESOURCE = re.compile(r"arn:aws[\w-]*:(?!iam|kms|acm)|\b[\w-]{1,63}:[a-z]+-[a-z]+\d:[\w-]|\bAccountName=")
_SECRET_REFERENCE = re.compile(r"(?:vault|bao|ssm|secretsmanager):[a-z/]|ENC[(\[]")
_AT_A_PROVIDER = re.compile(
    r"(?:BUCKET|STORAGE_ACCOUNT|(?:DYNAMO|SQS|SNS|PUBSUB|KINESIS)\w*_(?:TABLE|QUEUE|TOPIC|STREAM))(?:_NAME)?$"
)
_OWN_ENDPOINT = re.compile(r"(?:S3|AWS|MINIO|STORAGE|DYNAMO|SQS|EMULATOR|INFLUX)\w*_(?:ENDPOINT|HOST|URL)")


@dataclass(frozen=True, slots=True)
class PossibleAddress:
    """A setting that may name a server.

    ``host`` is empty where a setting leads to a server that sim cannot name.
    ``is_only_a_word``: nothing marks it as a host, so it counts only if a Service has that name.
    """

    setting: Setting
    host: str = field(repr=False)
    scheme: str = ""
    is_only_a_word: bool = False

    @property
    def is_of_a_store(self) -> bool:
        """Whether its scheme or its setting's name says that the server keeps data."""
        variable = "" if self.setting.origin.startswith("/") else self.setting.origin
        return any(map(_STORE.search, (self.scheme.replace("+", "_"), self.setting.name, variable)))


def possible_addresses(container: Container) -> list[PossibleAddress]:
    """Returns the addresses in its variables, arguments and files, without the pod's own."""
    settings = list(dict.fromkeys(settings_of(container)))
    found = [address for setting in settings for address in _addresses_in(setting)]
    if not any(setting.text and _OWN_ENDPOINT.search(setting.name) for setting in settings):
        named = (setting for setting in settings if setting.text and not setting.in_source_code)
        found += [PossibleAddress(setting, "") for setting in named if _AT_A_PROVIDER.search(setting.name)]
    # In a proxy's file, a URL may name a list of servers beside it.
    upstreams = {(setting.origin, setting.text) for setting in settings if setting.name == "UPSTREAM"}
    found = [
        replace(address, is_only_a_word=True)
        if "." not in address.host and address.scheme and (address.setting.origin, address.host) in upstreams
        else address
        for address in found
    ]
    return [address for address in dict.fromkeys(found) if _may_be_connected_to(address)]


def service_names(host: str, namespace: str) -> list[tuple[str, str]]:
    """Namespace and name of each Service that a pod of ``namespace`` may mean, in the order of its DNS search."""
    inside, is_qualified, _domain = f"{host}.".partition(".svc.")
    match inside.removesuffix(".").split("."):
        case [*_, name, its_namespace] if is_qualified:
            return [(its_namespace, name)]
        case [name]:
            return [(namespace, name)]
        case [first, second]:
            return [(second, first), (namespace, second)] if _is_pod_of_a_set(first) else [(second, first)]
        case [pod, name, its_namespace] if _is_pod_of_a_set(pod):
            return [(its_namespace, name)]
    return []


def is_own_ip(host: str) -> bool:
    """Whether it is an IP address that never leaves the pod."""
    return _is_ip(host) and (ip_address(host).is_loopback or ip_address(host).is_unspecified)


def _is_pod_of_a_set(name: str) -> bool:
    return name.rpartition("-")[2].isdecimal() and "-" in name


def _may_be_connected_to(address: PossibleAddress) -> bool:
    setting = address.setting
    leading = _LEADING_NAME.match(setting.text)
    name = setting.name or (leading[1].upper().replace("-", "_") if leading else "")
    if _NOT_CONNECTED_TO.search(name) and not _STORE.search(address.scheme):
        return False
    if _is_ip(address.host):
        return not is_own_ip(address.host)
    # A program fills its templates from its other settings.
    return not _NO_HOST.fullmatch(address.host) and bool(address.host or not setting.in_source_code)


def _addresses_in(setting: Setting) -> Iterator[PossibleAddress]:
    for scheme, authority, rest in _URL.findall(setting.text.replace("dns:///", "dns://")):
        if not _LOCAL_SCHEMES.match(scheme):
            yield from (PossibleAddress(setting, host, scheme.lower()) for host in _hosts_of_url(authority, rest))
    if names_a_secret(setting.name) and setting.from_secret and not re.search("[ =(]", setting.text):
        return
    text = _URL.sub(" ", setting.text).strip()
    if _CLOUD_RESOURCE.search(text) or (_SECRET_REFERENCE.match(text) and not names_a_secret(setting.name)):
        yield PossibleAddress(setting, "")
    yield from (PossibleAddress(setting, _normal(host), "sql") for host in _IN_A_DSN.findall(text))
    yield from (PossibleAddress(setting, host.lower()) for host in (text, *_IPV6.findall(text)) if _is_ip(host))
    yield from _by_name(setting, text)
    if _is_dotted_name(setting):
        yield PossibleAddress(setting, _normal(text))
    for after_user, word, port in _WORD.findall(text.replace("@", " @")):
        host = _normal(word)
        is_mail_address = after_user and not port and "/" not in text
        is_host = _is_ip(host) or _DOMAIN.search(host) or ".svc." in host or (port and "." in host)
        if not is_mail_address and f"{word}@" not in text and (is_host or port or word == text):
            yield PossibleAddress(setting, host, is_only_a_word=not is_host)


def _is_dotted_name(setting: Setting) -> bool:
    """Whether a variable or an argument is like ``ledger.books``, and nothing says that it is no host."""
    if setting.origin.startswith("/") or setting.in_source_code or not _DOTTED_NAME.fullmatch(setting.text):
        return False
    is_file = _FILE_NAME.search(setting.text) or _MODULE.search(setting.text)
    return not (is_file or _NAMES_SOMETHING_ELSE.search(setting.name) or names_a_secret(setting.name))


def _hosts_of_url(authority: str, rest: str) -> Iterator[str]:
    if "@" in authority and "@" in rest.partition("?")[0]:
        yield ""  # an unescaped password hides where the host begins
        return
    hosts = re.split(r";[\w ]+=", authority)[0].rpartition("@")[2].rstrip(";,)}")
    for part in re.split("[,;]", hosts):
        if host := _HOST.fullmatch(re.sub(r":[$%{].*", "", part)):
            yield _normal(host[1] or host[2])
        elif not re.fullmatch(r"[*+]?(?::\d*)?|\w+:", part):  # any interface, or the scheme of the next URL
            yield ""
    if authority.endswith(":") and rest.startswith("//"):  # a list of URLs without paths
        next_authority, slash, path = rest[2:].partition("/")
        yield from _hosts_of_url(next_authority, slash + path)


def _by_name(setting: Setting, text: str) -> Iterator[PossibleAddress]:
    """The hosts of a setting whose name says that it has some."""
    is_certain = bool(_HOLDS_HOSTS.search(setting.name))
    if not is_certain and (not _MAY_HOLD_HOSTS.search(setting.name) or _NAMES_SOMETHING_ELSE.search(setting.name)):
        return
    if is_certain and _PLACEHOLDER.search(text.partition(":")[0]) and not re.search(r"""[="']|^/""", text):
        yield PossibleAddress(setting, "")
    for part in re.split(r"[,;]" if "=" in text else r"[\s,;]+", text):
        if (found := _HOST.fullmatch(part.strip("\"'"))) and (is_certain or not _FILE_NAME.search(part)):
            host = _normal(found[1] or found[2])
            # Without a dot it may as well be a label, such as that of an upstream in a proxy's file.
            is_host = "." in host or (is_certain and not setting.origin.startswith("/") and not setting.in_source_code)
            yield PossibleAddress(setting, host, is_only_a_word=not is_host)


def _normal(host: str) -> str:
    return host.lower().rstrip(".")


def _is_ip(text: str) -> bool:
    try:
        ip_address(text)
    except ValueError:
        return False
    return True
