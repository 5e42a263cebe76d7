"""Every total on the page of a real run is the sum of figures that the page shows, and every link has a target."""

from __future__ import annotations

import re
from collections import Counter
from pathlib import Path

import pytest
from markupsafe import Markup

from sim.verdict import Status
from sim.verify.report.formats.page import render_page
from sim.verify.saved.folder import judge_folder
from sim.verify.saved.writing import EVIDENCE_FILE
from tests.recordings.archive import RECORDINGS, SUFFIX, read_archive, recorded_names

_VERIFICATIONS = [name for name in recorded_names() if "\n# rule |" in (RECORDINGS / f"{name}.txt").read_text()]
_IN_SUMMARY_AND_STRIPS = {
    r"(\d+) writes? of journeys lost": r"(\d+) lost",
    r"(\d+) stuck": r"(\d+) stuck",
    r"(\d+) repeated": r"(\d+) repeated",
    r"(\d+) test writes? lost": r"(\d+) of \d+ test writes? lost",
    r"(\d+) requests? failed": r"(\d+) of \d+ requests? failed",
    r"(\d+) restarts?": r"(\d+) restarts?",
}


def _text(html: str) -> str:
    return re.sub(r"(?<=\d),(?=\d{3})", "", Markup(html.replace("><", "> <")).striptags())  # noqa: S704


def _section(page: str, name: str) -> str:
    return page.partition(f'<section id="{name}">')[2].partition("</section>")[0]


def _sum(pattern: str, text: str) -> int:
    return sum(map(int, re.findall(pattern, text)))


def _drills(page: str) -> dict[str, tuple[str, str]]:
    """The summary of each, and the words beside its strips."""
    drills = {}
    for drill in _section(page, "drills").split('<details class="held drill"')[1:]:
        name, summary = re.search(r'<summary><b[^>]*>(.*?)</b> <span class="quiet">(.*?)</span>', drill).groups()
        drills[name.lower()] = _text(summary), _text(" ".join(re.findall(r"</svg><p>(.*?)</p>", drill)))
    return drills


def _write_rows(page: str) -> list[tuple[str, list[int]]]:
    rows = re.findall(r"<tr><th>(.*?)</th>((?:<td.*?</td>)+)</tr>", _section(page, "writes"))
    return [(_text(name.partition(" <span")[0]).lower(), list(map(int, _text(cells).split()))) for name, cells in rows]


@pytest.mark.parametrize("name", _VERIFICATIONS)
def test_the_totals_add_up(name: str, tmp_path: Path) -> None:
    files = read_archive(RECORDINGS / f"{name}{SUFFIX}")
    assert EVIDENCE_FILE in files
    for file, text in files.items():
        (tmp_path / file).write_text(text, encoding="utf-8")
    report = judge_folder(tmp_path, strict=False)

    page = render_page(report)

    sentence = _text(re.search(r'<p class="sentence">(.*?)</p>', page)[1])
    if not report.against:
        cards = Counter(re.findall(r'<article class="card cause (\w+)">', page))
        cards["warning"] += (_section(page, "wrong") + _section(page, "warnings")).count('class="cause folded"')
        assert {word: _sum(rf"(\d+) {word}", sentence) for word in ("critical", "error", "warning")} == {
            word: cards[word] for word in ("critical", "error", "warning")
        }
    if report.status is not Status.FAIL and not report.against:
        assert _sum(r"(\d+) passed", sentence) == _sum(r"(\d+) passed ·", _section(page, "passed"))
    drills = _drills(page)
    for summary, strips in drills.values():
        for total, figure in _IN_SUMMARY_AND_STRIPS.items():
            assert _sum(total, summary) == _sum(figure, strips), (total, summary)
    _check_writes(sentence, _write_rows(page), drills, report)
    assert set(re.findall(r'href="#([^"]+)"', page)) <= set(re.findall(r' id="([^"]+)"', page))


def _check_writes(sentence, rows, drills, report) -> None:
    claim = re.search(r"(\d+) of (\d+) writes? through .* survived", sentence)
    assert bool(claim) == bool(rows)
    if not claim:
        return
    *by_drill, (_, total) = rows
    assert [sum(column) for column in zip(*(cells for _, cells in by_drill), strict=True)] == total
    acknowledged, lost, stuck, _ = total
    assert (int(claim[1]), int(claim[2])) == (acknowledged - lost - stuck, acknowledged)
    for drill, (_, strips) in drills.items():
        drawn = [_sum(rf"(\d+) {word}", strips) for word in ("acknowledged", "lost", "stuck", "repeated")]
        assert drawn == [sum(cells[column] for name, cells in by_drill if name == drill) for column in range(4)]
    of_journeys = [each for each in report.results if each.aspect.startswith("journey ") and each.rule.step.number == 5]
    assert sum(result.numbers.get("lost", 0) for result in of_journeys) == lost
