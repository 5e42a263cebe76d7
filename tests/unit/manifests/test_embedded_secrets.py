"""A password inside a Secret's file or connection string does not reach a report; what stands beside it does."""

from __future__ import annotations

import base64
import json

import pytest

from sim.manifests.discover.embedded import secrets_inside
from sim.manifests.discover.inventory import discover
from sim.support.object_id import ObjectId
from sim.support.redaction import GATE, Gate

_SECRET = "opens-nothing"


def _base64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


_VALUES = {
    ".env": f"DB_HOST=books-db\nexport DB_PASSWORD={_SECRET} # rotated\n",
    "quoted .env": f"DB_HOST=books-db\nDB_PASS='{_SECRET}'\n",
    "JSON": json.dumps({"db": {"host": "books-db", "password": _SECRET}}),
    "JSON in camel case": json.dumps({"host": "books-db", "apiKey": _SECRET}),
    "YAML": f"db:\n  host: books-db\n  password: >-\n    {_SECRET}\n",
    "YAML with names and values": f"- {{name: DB_HOST, value: books-db}}\n- {{name: DB_PASSWORD, value: {_SECRET}}}\n",
    "INI": f"[client]\nhost = books-db\npassword = {_SECRET}\n",
    "URL": f"mysql://shop:{_SECRET.replace('-', '%2D')}@books-db/shop",
    "JDBC": f"jdbc:mysql://books-db/shop?user=shop&password={_SECRET}&ssl=true",
    "libpq": f"host=books-db password={_SECRET} sslmode=require",
    "ADO.NET": f"Server=books-db;Pwd={_SECRET};Database=shop",
    "Go": f"shop:{_SECRET}@tcp(books-db:3306)/shop",
    "redis.conf": f"replicaof books-db 6379\nuser shop on >{_SECRET} ~*\n",
    "a DSN in JSON": json.dumps({"dsn": f"host=books-db password={_SECRET}"}),
    "base64": _base64(f"DB_HOST=books-db\nDB_PASSWORD={_SECRET}\n"),
    "a registry's login": json.dumps({"auths": {"books-db": {"auth": _base64(f"shop:{_SECRET}")}}}),
}


def _gate(text: str) -> Gate:
    secret = {"metadata": {"name": "settings"}, "stringData": {"config": text}}
    discover({ObjectId("shop", "Secret", "settings", ""): secret})
    return GATE


@pytest.mark.parametrize("form", _VALUES)
def test_a_password_inside_a_value_is_redacted(form: str) -> None:
    logged = _gate(_VALUES[form]).redact(f"cannot reach books-db with {_SECRET}, ssl true")
    assert logged == "cannot reach books-db with [redacted], ssl true"


@pytest.mark.parametrize("user", ["a", "ab", "abc"])
def test_a_password_is_redacted_at_any_place_in_base64(user: str) -> None:
    header = _base64(f"{user}:{_SECRET}")
    logged = _gate(_SECRET).redact(f"Basic {header}")
    assert len(logged.removeprefix("Basic ").replace("[redacted]", "").rstrip("=")) <= len(_base64(f"{user}:")) + 1


def test_a_random_value_counts_only_in_a_secret_whatever_its_name() -> None:
    text = "STRIPE=sk_9aQ4mZ7xW2bR8kL5\nREGION=europe-west1-and-2\nTOKEN=${OTHER}\n"
    assert (secrets_inside(text, is_secret=True), secrets_inside(text, is_secret=False)) == (
        {"sk_9aQ4mZ7xW2bR8kL5"},
        set(),
    )


def test_aliases_do_not_multiply_the_work() -> None:
    levels = "".join(f"l{n + 1}: &l{n + 1} [{f'*l{n}, ' * 9}]\n" for n in range(12))
    assert _SECRET in secrets_inside(f"l0: &l0 {{password: {_SECRET}}}\n{levels}", is_secret=True)


def test_a_setting_about_passwords_is_no_secret_and_a_name_keeps_its_words() -> None:
    gate = _gate(f"PASSWORD_COMPLEXITY=spec\nTOKEN_KEY=TOKEN\nPASSWORD_OLD={_SECRET}\n")
    said = gate.redact(f"spec.env has API_TOKEN, password=TOKEN and {_SECRET}")
    assert said == "spec.env has API_TOKEN, password=[redacted] and [redacted]"


def test_a_line_of_a_secret_is_redacted_unless_findings_quote_that_setting() -> None:
    gate = _gate("appendfsync everysec\nrename-command hidden\n")
    assert gate.redact("appendfsync everysec; rename-command hidden") == "appendfsync everysec; [redacted]"
