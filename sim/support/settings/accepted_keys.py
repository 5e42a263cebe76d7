"""The keys of an entry in ``sim-accepted.yaml``."""

from __future__ import annotations

from collections.abc import Mapping

from sim.support.settings.keys import Key

_TEXT = {"type": ["string", "null"]}
DATE_PATTERN = r"^\d{4}-\d\d-\d\d$"
ENTRY_KEYS: Mapping[str, Key] = {
    "cause": Key(
        _TEXT,
        "bucket-public/products",
        "The key of a cause, as `sim verify --all` prints it. This accepts all its findings, including consequences"
        " and workloads that appear later. An entry has either `cause` or `rule`.",
    ),
    "rule": Key(
        _TEXT,
        "data-not-persistent",
        "The name of a rule whose findings are accepted; `sim docs RULE` explains it. An entry has either `cause` or"
        " `rule`.",
    ),
    "subject": Key(
        _TEXT,
        "Deployment shop/sessions",
        "Accepts only the findings about this object, as the report names it. `*` and `?` are wildcards. Default: all.",
    ),
    "aspect": Key(
        _TEXT,
        "limits",
        "Accepts only one of several findings that a rule has for the same subject; `verify.json` has the `aspect` of"
        " each. `*` and `?` are wildcards. Default: all.",
    ),
    "reason": Key(
        _TEXT, "Sessions may be lost.", "Required. Why this is acceptable. The report shows it next to each finding."
    ),
    "until": Key(
        {**_TEXT, "pattern": DATE_PATTERN},
        "2030-01-31",
        "The last day on which the entry applies. After that, its findings count again. Default: it never expires.",
    ),
}
