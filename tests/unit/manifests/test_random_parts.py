"""An edit is applied, and what a chart makes up at each rendering stays."""

import base64
import string
import uuid
from random import Random

import pytest

from sim.manifests.read.random_parts import with_earlier_random_parts


def _rendered(template, seed):
    rng = Random(seed)  # noqa: S311 - reproducible, not secret
    one, two = ("".join(rng.choices(string.ascii_letters + string.digits, k=24)) for _ in range(2))
    body = base64.encodebytes(rng.randbytes(rng.randrange(200, 300))).decode()
    pem = f"-----BEGIN PRIVATE KEY-----\n{body}-----END PRIVATE KEY-----"
    encoded = base64.b64encode(rng.randbytes(32)).decode()
    return template.format(one=one, two=two, pem=pem, encoded=encoded, uuid=uuid.UUID(bytes=rng.randbytes(16)))


def _updated(old, new, seed=0):
    return with_earlier_random_parts(_rendered(old, seed), _rendered(new, seed + 1), _rendered(new, seed + 2))


@pytest.mark.parametrize("template", ["{one}", "{pem}", "{encoded}", "{uuid}", "a: {one}\nb: {two}\n", "fixed"])
def test_without_an_edit_the_value_stays(template):
    for seed in range(100):
        assert _updated(template, template, seed) == _rendered(template, seed)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("key: {one}\ngreeting: a\n", "key: {one}\ngreeting: longer\n"),
        ("greeting: a\nkey: {encoded}", "more: 1\ngreeting: b\nkey: {encoded}"),
        ("postgres://app:{one}@db/a", "postgres://app:{one}@db/b"),
        ("postgres://app:{one}@db/a", "postgres://other:{one}@db/a"),
        ("a:\n  key: {one}\nb:\n  key: {two}\n", "b:\n  key: {two}\na:\n  key: {one}\n"),
        ("key:\n{pem}\nlevel: 1", "key:\n{pem}\nlevel: 2"),
        ("key: {one}\nother: {two}", "other: {two}"),
    ],
)
def test_an_edit_is_applied_around_the_earlier_random_parts(old, new):
    for seed in range(100):
        assert _updated(old, new, seed) == _rendered(new, seed)


def test_a_random_part_that_is_added_gets_its_own_value():
    first, second = _updated("key: {one}", "key: {one}\nother: {two}").splitlines()
    assert (first, second) == (_rendered("key: {one}", 0), _rendered("other: {two}", 1))


@pytest.mark.parametrize(("old", "new"), [("key: {one}", "renamed: {one}"), ("{one}", "{one}{two}")])
def test_a_part_that_cannot_be_found_is_not_guessed(old, new):
    assert _updated(old, new) is None
