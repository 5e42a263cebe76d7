"""The excerpt of its log that is shown for a server that did not start."""

from __future__ import annotations

from sim.engine.output.log_excerpt import TAIL_LINES, log_excerpt, rejected_alert_rule

_SHUTDOWN = [f'ts=2026-01-01 level=info msg="Stopping part {number}"' for number in range(TAIL_LINES)]


def test_error_before_the_shutdown_messages_is_shown_first() -> None:
    """Prometheus reports an invalid rule and then logs a dozen lines of its shutdown."""
    cause = 'level=error component="rule manager" err="parse error: unclosed left parenthesis"'
    shown = log_excerpt("\n".join(["level=info msg=Starting", cause, *_SHUTDOWN])).splitlines()
    assert shown == [cause, *_SHUTDOWN]


def test_short_log_is_shown_unchanged() -> None:
    log = "*** FATAL CONFIG FILE ERROR (Redis 7.0.15) ***\n>>> 'maxmemory-policy allkeys-lur'"
    assert log_excerpt(log) == log


def test_number_of_errors_and_line_length_are_limited() -> None:
    """A server in a crash loop repeats its errors."""
    shown = log_excerpt("\n".join([*["ERROR " + "x" * 5000] * 100, *_SHUTDOWN])).splitlines()
    assert len(shown) == TAIL_LINES + 4
    assert max(map(len, shown)) < 700


def test_alert_rule_that_prometheus_rejects_is_returned_with_the_reason() -> None:
    """The log is that of Prometheus 2.53."""
    log = (
        'ts=1 level=error component="rule manager" msg="loading groups failed" err="/etc/rules.yml: 4:30: group '
        r"\"documented\", rule 1, \"CacheFull\": could not parse expression: 1:1: parse error: unknown function with"
        r' name \"nosuch\""'
    )
    assert rejected_alert_rule(f'level=info msg=x\n{log}\nlevel=error err="stopped"') == (
        "CacheFull",
        'unknown function with name "nosuch"',
    )
    assert rejected_alert_rule('level=error err="address already in use"') is None
