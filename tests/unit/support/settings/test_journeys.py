"""``journeys`` in ``sim.toml``."""

from __future__ import annotations

import pytest

from sim.errors import BadInput
from sim.support.settings.project import find_project

_WRITE = 'write = {url = "http://web/orders", json = {note = "{id}", password = "hunter-two"}}'


def _journeys(folder, text, monkeypatch):
    monkeypatch.delenv("SIM_PROJECT", raising=False)
    (folder / "sim.toml").write_text(text)
    return find_project(folder).journeys


def test_methods_follow_from_the_role_and_the_body(tmp_path, monkeypatch):
    (tmp_path / "photo.jpg").write_bytes(b"\xff\xd8")
    text = """
    [[journeys]]
    name = "order"
    setup = [{url = "http://web/login"}, {url = "http://web/login", form = {user = "test"}}]
    write = [{url = "http://web/new"}, {url = "http://web/up", files = {photo = "photo.jpg"}}, {url = "http://web/{id}"}]
    read = {url = "http://web/orders?note={id}", contains = "done"}
    repeats = "allowed"
    """
    (journey,) = _journeys(tmp_path, text, monkeypatch)
    assert list(map(str, journey.requests)) == [
        "GET /login",
        "POST /login",
        "GET /new",
        "POST /up",
        "POST /{id}",
        "GET /orders",
    ]
    assert [(file.content, file.content_type) for file in journey.preparations[1].files] == [
        (b"\xff\xd8", "image/jpeg")
    ]
    assert journey.allows_repeats


@pytest.mark.parametrize(
    ("lines", "message"),
    [
        ("", "journey 1 lacks write"),
        (f'{_WRITE}\nraed = {{url = "http://web/"}}', "has no key 'raed'"),
        (f"{_WRITE}\nrepeats = true", "repeats must be"),
        (f"{_WRITE}\nread = []", "read is not a table"),
        (f'{_WRITE}\nsetup = [{{url = "http://web/{{id}}"}}]', "setup uses {id}"),
        (f'{_WRITE}\n[[journeys]]\nname = "order"\n{_WRITE}', "has the name 'order' twice"),
        ("write = []", "write has no request"),
        ('write = {url = "http://web/orders", json = {note = "{ID}"}}', "write carries no {id}"),
        ('write = {url = "http://web/{answer}/{id}"}', "uses {answer} in its first request"),
        ('write = {url = "ftp://web/{id}"}', "url must begin with http://"),
        ('write = {url = "http://{id}.web/"}', "url must begin with http://"),
        ('write = {url = "http://web:port/{id}"}', "url is not a valid URL"),
        ('write = {url = "http://admin:hunter-two@web/{id}"}', "url has a user in it"),
        ('write = {url = "http://web/{id}", method = "GET /"}', "is no HTTP method"),
        ('write = {url = "http://web/{id}", json = {}, body = ""}', "has both json and body"),
        ('write = {url = "http://web/{id}", json = {at = 2026-01-01}}', "has a date"),
        ('write = {url = "http://web/{id}", form = {password = ["hunter-two"]}}', "strings and numbers"),
        ('write = {url = "http://web/{id}", headers = {A = "hunter-two\\r\\nB: c"}}', "that a header cannot have"),
        ('write = {url = "http://web/{id}", files = {photo = "../outside"}}', "is no file in or below"),
        ('write = {url = "http://web/{id}", files = {photo = {name = "a"}}}', "needs either content or path"),
    ],
)
def test_a_mistake_is_named_without_quoting_a_password(tmp_path, monkeypatch, lines, message):
    (tmp_path / "outside").write_text("")
    (tmp_path / "project").mkdir()
    with pytest.raises(BadInput) as refusal:
        _journeys(tmp_path / "project", f'[[journeys]]\nname = "order"\n{lines}', monkeypatch)
    assert message in refusal.value.what
    assert "hunter-two" not in str(refusal.value)


def test_one_pair_of_brackets_gets_an_example(tmp_path, monkeypatch):
    with pytest.raises(BadInput, match=r"Try: \[\[journeys\]\]"):
        _journeys(tmp_path, f'[journeys]\nname = "order"\n{_WRITE}', monkeypatch)
