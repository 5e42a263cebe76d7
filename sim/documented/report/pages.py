"""The templates of the documented platform's pages."""

from __future__ import annotations

from pathlib import Path

from sim.documented.report.key_number import key_number
from sim.documented.report.summary import effect_of_cause, has_fidelity, word
from sim.report.page import Pages

PAGES = Pages(
    Path(__file__).with_name("templates"),
    "report.css",
    {"key_number": key_number, "word": word, "effect": effect_of_cause, "has_fidelity": has_fidelity},
)
