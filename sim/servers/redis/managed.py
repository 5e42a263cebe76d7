"""Redis in place of a provider's. It syncs every write, so that a restart loses nothing that is sim's to keep."""

from __future__ import annotations

from sim.servers.managed import Account, Managed, Order, Setup

_CONFIGURATION = "/etc/redis-supplied.conf"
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
    return Setup(arguments=("redis-server", _CONFIGURATION), files={_CONFIGURATION: "\n".join(lines) + "\n"})


MANAGED = Managed(
    names="REDISS?|VALKEY|ELASTICACHE|MEMORYSTORE|MEMORYDB|UPSTASH|SIDEKIQ",
    roles="CACHE|CELERY",
    scheme="redis",
    tls_scheme="rediss",
    url_variable="REDIS_URL",
    defaults=Account(_DEFAULT_USER, database="0"),
    image="redis:{version}",
    version="7",
    data_path="/data",
    setup=_setup,
)
