"""MongoDB in place of a provider's: a replica set of one, since transactions and change streams need a set."""

from __future__ import annotations

import json
import re
from functools import partial

from sim.servers.discovered.managed import (
    AUTHORITY_FILE,
    PEM_FILE,
    Account,
    Managed,
    Order,
    Setup,
    UrlChange,
    first_lacking,
)

_PORT = 27017
_TLS = ("--tlsMode", "allowTLS", "--tlsCertificateKeyFile", PEM_FILE, "--tlsCAFile", AUTHORITY_FILE)
_LACKING = {
    r"^scheme=.*srv|^scheme=\nhost=(?!.*-shard-).*\.mongodb\.net$": "DNS SRV records",
    r"authmechanism=(?!scram|default|$)": "logins other than SCRAM",
    r"^w=(?![01]$|majority$)|readpreference=secondary$|readpreferencetags=.": "further members",
    r"^loadbalanced=true": "a load balancer",
}
"""By the setting of a client that needs it."""
# Images differ in whether their init scripts run on a member of the set. Until the end, only this pod reaches it.
_START = """\
if [ ! -e /data/db/.set-up ]; then
  rm -rf /data/db/* && mongod --replSet "$3" --fork --logpath /tmp/setup.log
  `command -v mongosh || command -v mongo` --quiet /setup.js
  mongod --shutdown
  touch /data/db/.set-up
fi
exec docker-entrypoint.sh "$@"
"""
_INITIATE = """\
rs.initiate({{_id: {name}, members: [{{_id: 0, host: {host}}}]}});
while (!db.isMaster().ismaster) sleep(100);
"""


def _values(order: Order, name: str) -> list[str]:
    return re.findall(rf"(?:{name})=([\w.-]+)", "\n".join(order.client_settings), re.IGNORECASE)


def _setup(order: Order) -> Setup:
    """It asks for no login, and checks those that it is given. A driver may look for its user in several databases."""
    name = next(iter(_values(order, "replicaset(?:name)?")), "rs0")
    sources = _values(order, "auth(?:entication)?(?:source|database|db)")
    passwords = {
        (source, account.user): account.password
        for account in order.accounts
        for source in ("admin", account.database or "admin", *sources)
        if account.user and account.password
    }
    script = _INITIATE.format(name=json.dumps(name), host=json.dumps(f"{order.host}:{_PORT}"))
    for (source, user), password in passwords.items():
        account = {"user": user, "pwd": password, "roles": [{"role": "root", "db": "admin"}]}
        script += f"db.getSiblingDB({json.dumps(source)}).createUser({json.dumps(account)});\n"
    arguments = (
        "sh",
        "-ec",
        _START,
        "sh",
        "mongod",
        "--replSet",
        name,
        *_TLS,
        "--tlsAllowConnectionsWithoutCertificates",
    )
    return Setup(arguments=arguments, files={"/setup.js": script}, calls_itself=True)


MANAGED = Managed(
    names=r"MONGO(?:DB)?|MONGODB\+SRV|DOCDB|DOCUMENTDB",
    roles="DB|DATABASE",
    scheme="mongodb",
    url_variable="MONGODB_URI",
    url_change=UrlChange(r"mongodb\+srv(://\S*)", r"mongodb\1", "+srv removed from"),
    root_query="?authSource=admin",
    defaults=Account(),
    image="mongo:{version}",
    version="7.0",
    data_path="/data/db",
    setup=_setup,
    lacks=partial(first_lacking, _LACKING),
)
