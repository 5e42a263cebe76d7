"""Paths and queries in canonical form, as they are matched and sent to the service."""

from __future__ import annotations

from urllib.parse import unquote

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sim.services.framework.router import LONGEST_PATH
from sim.services.gateway.refusals import Refusal
from sim.services.gateway.targets import LONGEST_QUERY, canonical_path, checked_query


@pytest.mark.parametrize(
    ("raw", "canonical"),
    [
        (b"/api/shop/A-1", "/api/shop/A-1"),
        (b"/api/shop/%41-1", "/api/shop/A-1"),
        (b"/api/shop/a%2Fb", "/api/shop/a%2Fb"),
        (b"/api/shop/a%2fb", "/api/shop/a%2Fb"),
        (b"/api/shop/%C3%A9", "/api/shop/%C3%A9"),
        (b"/api/shop/%25", "/api/shop/%25"),
        (b"/api/shop/50%", "/api/shop/50%25"),
        (b"/api/%73hop", "/api/shop"),
    ],
)
def test_path_is_percent_encoded_only_where_necessary(raw: bytes, canonical: str) -> None:
    """An encoded slash stays encoded: decoded, it would separate two segments."""
    assert canonical_path(raw) == canonical


@pytest.mark.parametrize("raw", [b"/api/%FF", b"/api/%00", b"/api/a%0Ab", b"/api/%7F", b"/api/%C3"])
def test_path_with_invalid_utf8_or_control_characters_is_refused_with_400(raw: bytes) -> None:
    with pytest.raises(Refusal) as refused:
        canonical_path(raw)
    assert refused.value.status == 400


@pytest.mark.parametrize("raw", [b"/" + b"a" * LONGEST_PATH, b"/%41" + b'"' * (LONGEST_PATH // 2)])
def test_path_too_long_in_canonical_form_is_refused_with_414(raw: bytes) -> None:
    """The canonical form counts, because that is what the service receives."""
    with pytest.raises(Refusal) as refused:
        canonical_path(raw)
    assert refused.value.status == 414


@given(st.binary(max_size=80).filter(lambda raw: raw.isascii() and b"?" not in raw))
def test_canonical_path_is_stable_and_decodes_to_the_same_text(raw: bytes) -> None:
    try:
        path = canonical_path(b"/" + raw)
    except Refusal:
        return
    if "%" in path:
        assert canonical_path(path.encode()) == path
        assert unquote(path) == unquote((b"/" + raw).decode())


@pytest.mark.parametrize("raw", [b"a=%00", b"a=%FF", b"a=\xff"])
def test_query_with_invalid_utf8_or_nul_is_refused_with_400(raw: bytes) -> None:
    with pytest.raises(Refusal) as refused:
        checked_query(raw)
    assert refused.value.status == 400


def test_query_is_forwarded_unchanged_and_refused_with_414_if_too_long() -> None:
    assert checked_query(b"a=1&a=2&b=&c=%C3%A9") == "a=1&a=2&b=&c=%C3%A9"
    with pytest.raises(Refusal) as refused:
        checked_query(b"a" * (LONGEST_QUERY + 1))
    assert refused.value.status == 414
