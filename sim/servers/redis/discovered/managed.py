"""Redis in place of a provider's. It syncs every write, so that a restart loses nothing that is sim's to keep."""

from __future__ import annotations

from sim.servers.discovered.managed import CERTIFICATE_FILE, KEY_FILE, Account, Managed, Order, Setup, TlsPort

_FIRST_VERSION_WITH_TLS = 6
_CONFIGURATION = "/etc/redis-supplied.conf"
_TLS = TlsPort(port=6380, default_port=6379, only_below=(".windows.net",))
_DEFAULT_USER = "default"


def _quoted(text: str) -> str:
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") + '"'


def _setup(order: Order) -> Setup:
    lines = ["appendonly yes", "appendfsync always", "protected-mode no"]
    passwords = {account.user: account.password for account in reversed(order.accounts) if account.password}
    # Many clients ignore the user in a URL, and log in as the default one.
    if password := passwords.pop(_DEFAULT_USER, next(iter(passwords.values()), "")):
        lines.append(f"requirepass {_quoted(password)}")
    lines += (f"user {_quoted(user)} on {_quoted('>' + text)} ~* &* +@all" for user, text in passwords.items())
    tls = f"--tls-port {_TLS.port} --tls-cert-file {CERTIFICATE_FILE} --tls-key-file {KEY_FILE} --tls-auth-clients no"
    has_tls = int(order.version.partition(".")[0]) >= _FIRST_VERSION_WITH_TLS
    arguments = ("redis-server", _CONFIGURATION, *(tls.split() if has_tls else ()))
    return Setup(arguments=arguments, files={_CONFIGURATION: "\n".join(lines) + "\n"})


MANAGED = Managed(
    names="REDISS?|VALKEY|ELASTICACHE|MEMORYSTORE|MEMORYDB|UPSTASH|SIDEKIQ",
    roles="CACHE|CELERY",
    scheme="redis",
    tls=_TLS,
    url_variable="REDIS_URL",
    defaults=Account(_DEFAULT_USER, database="0"),
    image="redis:{version}",
    version="7",
    data_path="/data",
    setup=_setup,
)
