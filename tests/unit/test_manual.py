"""The README and the manual stay short, and their links lead somewhere."""

from __future__ import annotations

import re
from pathlib import Path

from sim.cli.docs import pages
from sim.servers.stores import STORES
from sim.verify.drills.table import DRILLS

_ROOT = Path(__file__).resolve().parents[2]
_README = _ROOT / "README.md"
_ON_CALL = _ROOT / "docs/guides/on-call.md"
_FENCED = re.compile(r"^```(\w*)\n(.*?)^```$", re.DOTALL | re.MULTILINE)


def _pages() -> set[Path]:
    return {_ROOT / path for path in pages(_ROOT).values()}


def _prose(page: Path) -> str:
    return _FENCED.sub("", page.read_text(encoding="utf-8"))


def _links(page: Path) -> list[tuple[Path, str]]:
    """The file and the anchor of each relative link."""
    found = re.findall(r"\]\((?!\w+:)([^)#]*)#?([^)]*)\)", _prose(page))
    return [((page.parent / (file or page.name)).resolve(), anchor) for file, anchor in found]


def _anchors(page: Path) -> set[str]:
    headings = re.findall(r"^#+ (.*)", _prose(page), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", each.lower()).replace(" ", "-") for each in headings}


def test_readme_has_at_most_900_words() -> None:
    """As ``wc -w`` counts them."""
    assert len(_README.read_text(encoding="utf-8").split()) <= 900


def test_index_links_to_every_page() -> None:
    index = _ROOT / "docs/index.md"
    assert _pages() - {file for file, _ in _links(index)} == {index, _README}


def test_every_link_leads_to_a_file_and_a_heading() -> None:
    anchors = {page: _anchors(page) for page in _pages()}
    broken = [
        f"{page.name}: {file}#{anchor}"
        for page in anchors
        for file, anchor in _links(page)
        if not file.exists() or (anchor and anchor not in anchors.get(file, ()))
    ]
    assert not broken


def test_the_manual_has_at_most_24000_words_outside_the_reference() -> None:
    manual = [page for page in _pages() if _ROOT / "docs" in page.parents and "reference" not in page.parts]
    assert sum(len(page.read_text(encoding="utf-8").split()) for page in manual) <= 24_000


def test_the_guide_for_exercises_has_at_most_700_words() -> None:
    assert len(_ON_CALL.read_text(encoding="utf-8").split()) <= 700


def test_the_hand_written_reference_has_at_most_28000_words() -> None:
    generated = {"audit-rules", "commands", "python-api", "sim-accepted", "sim-toml", "topology-fields"}
    reference = [page for page in (_ROOT / "docs/reference").glob("*.md") if page.stem not in generated]
    assert sum(len(page.read_text(encoding="utf-8").split()) for page in reference) <= 28_000


def test_the_pages_for_contributors_have_at_most_4000_words() -> None:
    both = (_ROOT / "docs/architecture.md", _ROOT / "CONTRIBUTING.md")
    assert sum(len(page.read_text(encoding="utf-8").split()) for page in both) <= 4_000


def test_readme_counts_the_drills_and_the_drilled_servers() -> None:
    readme = _README.read_text(encoding="utf-8")
    assert f"[{len(DRILLS)} drills]" in readme
    assert f"[{sum(bool(store.ledger) for store in STORES.values())} kinds of server]" in readme


def test_the_table_of_drills_has_each_in_its_order() -> None:
    table = _prose(_ROOT / "docs/reference/drill-method.md").split("\n## ")[1]
    assert re.findall(r"^\| `(\w[\w+-]+)` \|", table, re.MULTILINE) == [drill.option for drill in DRILLS]
