"""Every driver's form of a connection string is read alike."""

from __future__ import annotations

import random
import string
from urllib.parse import quote

import pytest

from sim.manifests.discover.connections.addresses import addresses_in
from sim.manifests.discover.connections.hosts import hosts_in
from sim.manifests.discover.embedded import passwords_in, secrets_inside
from sim.servers.discovered.managed import Account
from sim.verify.checks.accepted.accounts import account_results
from tests.unit.samples.verifications.verify_live_sample import deployment, env, inventory_of, outcomes, service

_FORMS = {
    "URL": "mysql://{user}:{escaped}@{host}:{port}/{database}",
    "SQLAlchemy": "mysql+pymysql://{user}:{escaped}@{host}:{port}/{database}?charset=utf8",
    "Ecto": "ecto://{user}:{escaped}@{host}:{port}/{database}",
    "JDBC": "jdbc:mysql://{host}:{port}/{database}?user={user}&password={escaped}",
    "JDBC, balanced": "jdbc:mysql:loadbalance://{host}:{port},10.0.0.9/{database}?password={escaped}&user={user}",
    "Go": "{user}:{password}@tcp({host}:{port})/{database}?tls=true",
    "ADO.NET": 'Server={host}; Port={port};Database={database};User ID={user};Password="{doubled}";SSL Mode=Required;',
    "libpq": "host={host} port={port} dbname={database} user={user} password='{backslashed}'",
    "PDO": 'mysql:host={host};port={port};dbname={database};user={user};password="{doubled}"',
    "Symfony": "amqp://{user}:{escaped}@{host}:{port}/{database}/messages",
}


def _written(form, host, port, account):
    password = account.password
    return _FORMS[form].format(
        host=host,
        port=port,
        user=account.user,
        database=account.database,
        password=password,
        escaped=quote(password, safe=""),
        doubled=password.replace('"', '""'),
        backslashed=password.replace("\\", "\\\\").replace("'", "\\'"),
    )


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("form", _FORMS)
def test_what_is_written_is_read_back(form, seed):
    chance = random.Random(seed)  # noqa: S311 - it must be repeatable

    def word(characters=string.ascii_lowercase + string.digits):
        return "x" + "".join(chance.choices(characters, k=chance.randint(1, 14)))

    for _ in range(60):
        host = chance.choice(".-").join(word() for _ in range(chance.randint(1, 4)))
        port, account = chance.randint(1, 65535), Account(word(), word("abc123" + string.punctuation), word())
        text = _written(form, host, port, account)

        assert addresses_in(text)[0].account == account, text
        assert hosts_in("DATABASE", text) == [(host, port)], text
        assert passwords_in(text), text
        assert account.password in secrets_inside(text, is_secret=False), text


@pytest.mark.parametrize(("password", "outcome"), [("right-one", "PASS"), ("wrong-one", "error")])
@pytest.mark.parametrize("form", _FORMS)
def test_each_form_is_compared_with_its_server(form, password, outcome):
    server = deployment("db", "mysql:8.0", env=env(MYSQL_USER="app", MYSQL_PASSWORD="right-one"))
    client = deployment("web", env=env(DSN=_written(form, "db", 3306, Account("app", password, "shop"))))
    results = account_results(inventory_of(server, service("db", 3306), client))
    assert outcomes(results, "client-password-differs") == [(outcome, "web")]


@pytest.mark.parametrize(
    ("text", "hosts"),
    [
        ("cache:6380,password=secret,ssl=True", [("cache", 6380)]),
        ("Server=tcp:books,1433;Initial Catalog=shop", [("books", 1433)]),
        ("pyamqp://a,amqp://me@server:p@ss@b//", [("a", 5672), ("b", 5672)]),
        ("tls://cache", [("cache", None)]),
        ("github://owner/project", []),
        ("postgres://me:secret@${HOST}/shop", []),
        ("http://PLACEHOLDER/", []),
        ("addr=cache:6379,pool_size=100,db=0,ssl=false", [("cache", 6379)]),
        ("addr=web:80,team=shop", []),
        ("host=web,team=shop", []),
        ("server=gunicorn", []),
    ],
)
def test_hosts(text, hosts):
    assert hosts_in("SETTING", text) == hosts
