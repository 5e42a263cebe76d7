"""The log of a failed test is bounded, and has no secret."""

from sim.support.redaction import GATE
from sim.testing.server_logs import MOST_LINES, excerpt


def test_short_log_is_shown_whole() -> None:
    assert excerpt("a\nb\n") == ["a", "b"]
    assert excerpt("") == []


def test_long_log_keeps_its_end_and_says_so() -> None:
    note, *lines = excerpt("\n".join(map(str, range(100))))
    assert "only the last" in note
    assert lines == [str(number) for number in range(100 - MOST_LINES, 100)]


def test_shortened_line_shows_no_part_of_a_secret() -> None:
    secret = "7" * 32
    GATE.learn([secret])
    (line,) = excerpt(f"{'x' * 390}{secret}{'x' * 1000}")
    assert "7" not in line
    assert len(line) == 401
