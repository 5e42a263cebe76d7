"""The gate removes secrets, and leaves names, numbers and sim's own formats as they are."""

from __future__ import annotations

import json
import shlex

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sim.support.gated_output import gated_streams, unredacted
from sim.support.redaction import GATE, MARK
from sim.support.text_search import TextSearch
from sim.support.wrapping import wrapped


@given(st.text("abc", max_size=40), st.sets(st.text("abc", min_size=4, max_size=9), max_size=8))
def test_the_search_finds_what_a_plain_one_does(text: str, strings: set[str]) -> None:
    search, expected = TextSearch(), []
    for string in strings:  # it grows between the searches
        search.add(string)
        expected += [(start, start + len(string)) for start in range(len(text)) if text.startswith(string, start)]
        assert sorted(search.occurrences(text)) == sorted(expected)


def test_nothing_is_left_of_two_secrets_that_overlap() -> None:
    GATE.learn(["first-and-7", "and-7-second"])
    assert GATE.redact("a first-and-7-second b") == f"a {MARK} b"


def test_a_name_stays_whole_and_the_secret_alone_does_not() -> None:
    GATE.learn(["api-key"])
    GATE.learn_names(["partner-api-key"])
    assert GATE.redact("has no key partner-api-key. See data.partner-api-key") == (
        "has no key partner-api-key. See data.partner-api-key"
    )
    assert GATE.redact("rejected api-key and my-api-key") == f"rejected {MARK} and my-{MARK}"


@pytest.mark.parametrize(
    ("text", "clean"),
    [
        ("mysql://web:s3same@db/web", f"mysql://web:{MARK}@db/web"),
        ("web/feed?page=2&access_token=4bc9x7-ab", f"web/feed?page=2&access_token={MARK}"),
        ("amqp://:p@ss@broker", f"amqp://:{MARK}@broker"),
        ("git+https://ghp_4bc9x7@example.org/a.git", f"git+https://{MARK}@example.org/a.git"),
        ("https://ghp_4bc9x7:x-oauth-basic@example.org", f"https://{MARK}:x-oauth-basic@example.org"),
    ],
)
def test_the_login_of_a_url_goes_although_nobody_has_told_the_gate(text: str, clean: str) -> None:
    assert GATE.redact(text) == GATE.safeguard(text) == clean


@pytest.mark.parametrize(
    "text",
    [
        "http://web/feed?token={answer.token}&page=20310101",
        "ssh://git@example.org/a.git",
        "postgres://orders_service@db/orders",
        "mysql://web:$(DB_PASSWORD)@db",
        "amqp://web:${secret.broker}@broker",
        "oci://registry:5000/chart@sha256:0a1b",
        '["http://web:80","ada@example.org"]',
    ],
)
def test_a_url_without_a_secret_stays(text: str) -> None:
    assert GATE.redact(text) == text


def test_what_a_secret_shares_with_a_format_does_not_break_it() -> None:
    declaration = '<?xml version="1.0" encoding="UTF-8"?>'
    GATE.learn(["message", "8080", "127.0.0.1", f"{declaration}\n<a>\nMIIEvQIBADANBgkqhkiG9w0B\n</a>", "opens-nothing"])
    output = json.dumps({"message": "at 127.0.0.1", "port": 8080}) + declaration
    assert GATE.safeguard(f"{output} opens-nothing MIIEvQIBADANBgkqhkiG9w0B") == f"{output} {MARK} {MARK}"
    assert GATE.redact(f"message 8080 {declaration}") == f"{MARK} {MARK} {MARK}"


@pytest.mark.parametrize("quote", [repr, shlex.quote, json.dumps])
def test_a_quoted_secret_is_recognised(quote) -> None:
    GATE.learn(['it\'s "open"\\sésame'])
    assert GATE.safeguard(quote('it\'s "open"\\sésame'))[1:-1] == MARK


def test_a_passphrase_is_not_wrapped_past_the_gate() -> None:
    GATE.learn(["correct horse battery staple"])
    assert wrapped(f"{'x' * 60} correct horse battery staple").split() == ["x" * 60, MARK]


def test_only_a_command_that_says_so_prints_a_credential(capsys: pytest.CaptureFixture[str]) -> None:
    GATE.learn(["opens-nothing"])
    with gated_streams():
        with unredacted():
            print("opens-nothing")  # noqa: T201
        print("opens-nothing")  # noqa: T201
    assert capsys.readouterr().out == f"opens-nothing\n{MARK}\n"
