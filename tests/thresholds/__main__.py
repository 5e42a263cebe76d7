"""``python -m tests.thresholds`` writes the code's thresholds into the reference. ``nox -s docs`` runs it."""

from __future__ import annotations

from tests.thresholds.filling import REFERENCE, filled
from tests.thresholds.phrases import PHRASES

for name, phrases in PHRASES.items():
    page = REFERENCE / name
    page.write_text(filled(page.read_text(encoding="utf-8"), phrases), encoding="utf-8")
