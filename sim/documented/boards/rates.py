"""Rates of counters whose series appear with their first event, as those of requests by route and status do."""

from __future__ import annotations

_NEW_S = 120
"""Four scrapes: for so long a series counts as new."""
_YOUNG_S = 300
_STARTED = "process_start_time_seconds"


def rate_from_zero(selector: str) -> str:
    """The rate per second of each series, including the events in its first sample.

    ``rate()`` only sees differences between samples: twenty errors between two scrapes make a series that begins at 20,
    and has the rate 0. Exporting zeros instead would take thousands of series, and would not help with the user's own
    services or before the first scrape.
    """
    absent_before = f"{selector} unless {selector} offset {_NEW_S}s"
    # After a failed scrape, or to a new Prometheus, every series of an old process looks new.
    was_zero = f"up offset {_NEW_S}s == 1 or timestamp({_STARTED}) - {_STARTED} < {_YOUNG_S}"
    return f"({absent_before} and on (job, instance) ({was_zero})) / {_NEW_S} or rate({selector}[$__rate_interval])"
