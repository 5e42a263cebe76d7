"""``python -m tests.manual`` writes the generated pages of the reference, and the code's thresholds into the others."""

from __future__ import annotations

from tests.manual.pages import generated_pages
from tests.manual.thresholds.filling import REFERENCE, filled
from tests.manual.thresholds.phrases import PHRASES

for name, content in generated_pages().items():
    (REFERENCE / name).write_text(content, encoding="utf-8")
for name, phrases in PHRASES.items():
    page = REFERENCE / name
    page.write_text(filled(page.read_text(encoding="utf-8"), phrases), encoding="utf-8")
