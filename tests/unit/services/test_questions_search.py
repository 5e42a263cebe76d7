"""The FAQ: full-text search and validation of questions."""

from __future__ import annotations

import re

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from sim.services.questions import api
from sim.services.questions.search import MAX_TERMS, boolean_query
from sim.services.questions.service import SERVICE

GOOD = {"slug": "return-an-item", "category": "returns", "question": "How do I return?", "answer": "By post."}


def test_every_route_has_a_handler() -> None:
    assert list(SERVICE.unhandled()) == []


def test_search_words_match_by_prefix_in_any_script() -> None:
    assert boolean_query("Deliver à Zürich?") == "Deliver* à* Zürich*"


@given(st.text(max_size=200))
def test_search_text_cannot_add_fulltext_operators(text: str) -> None:
    """A misplaced operator is a syntax error in MySQL's boolean mode."""
    query = boolean_query(text)
    words = query.split(" ") if query else []
    assert len(words) <= MAX_TERMS
    assert all(re.fullmatch(r"[^\W_]+\*", word) for word in words)


@pytest.mark.parametrize(
    "changes",
    [
        {"slug": "Return"},
        {"slug": "return--item"},
        {"slug": "return-item\n"},
        {"slug": "x" * 101},
        {"category": ""},
        {"question": "two\nlines"},
        {"answer": ""},
        {"answer": "x" * 10_001},
        {"position": -1},
        {"position": 1_000_001},
        {"position": 1.5},
    ],
)
def test_question_with_an_invalid_field_is_rejected(changes: dict[str, object]) -> None:
    """The limits are those of the database columns."""
    with pytest.raises(msgspec.ValidationError):
        msgspec.convert(GOOD | changes, api.QuestionBody)
    msgspec.convert(GOOD, api.QuestionBody)
