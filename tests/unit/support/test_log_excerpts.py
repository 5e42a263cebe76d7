"""The lines of a turn's log that a report shows."""

from __future__ import annotations

from sim.support.log_excerpts import telling_lines


def test_telling_lines_count_an_access_log_once_for_each_status_and_keep_the_errors() -> None:
    served = [f'10.0.0.{n} - "GET /orders/{n}a7 HTTP/1.1" 200 {n}' for n in range(300)]
    failed = '10.0.0.1 - "GET /orders/1a7 HTTP/1.1" 503 9'
    chatter = [f"step {'x' * n}" for n in range(1, 20)]
    lines = ["ERROR dropping 12 events", *served, failed, '  File "app.py", line 3', "    drop()", ""]

    assert {lines[at]: times for at, times in telling_lines(lines, 8).items()} == {
        lines[0]: 1,
        served[0]: 300,
        failed: 1,
    }
    assert [[*lines, *chatter][at] for at in telling_lines([*lines, *chatter], 3)] == [lines[0], *chatter[-2:]]
    assert telling_lines([], 8) == {}
