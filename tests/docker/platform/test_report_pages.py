"""The pages of two recorded runs in headless Chromium, on a phone: what is said first, and where links lead."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.documented.record import RECORD_FILE, read_record
from sim.documented.report.html import render_html
from sim.history import read_history
from sim.support.stored_files import HISTORY_FILE
from sim.topology.load import load_topology
from sim.verify.report.formats.page import render_page
from sim.verify.saved.folder import judge_folder
from tests.docker.platform.browser import Browser, headless_chromium
from tests.recordings.archive import RECORDINGS, SUFFIX, read_archive

_WIDTH, _HEIGHT = 390, 740


def _unpacked(name: str, folder: Path) -> Path:
    for file, text in read_archive(RECORDINGS / f"{name}{SUFFIX}").items():
        (folder / file).write_text(text, encoding="utf-8")
    return folder


@pytest.fixture(scope="module")
def browser():
    with headless_chromium() as opened:
        yield opened


def _shown(browser: Browser, html: str, folder: Path) -> Browser:
    (folder / "index.html").write_text(html, encoding="utf-8")
    browser.open((folder / "index.html").as_uri(), _WIDTH, _HEIGHT)
    assert browser.value("document.documentElement.scrollWidth") <= _WIDTH
    return browser


@pytest.fixture
def run(browser: Browser, tmp_path: Path):
    record = read_record(_unpacked("main-job", tmp_path) / RECORD_FILE)
    yield _shown(browser, render_html(record, load_topology(), read_history(tmp_path / HISTORY_FILE), {}, {}), tmp_path)
    assert browser.script_errors() == []


@pytest.fixture
def verification(browser: Browser, tmp_path: Path):
    return _shown(browser, render_page(judge_folder(_unpacked("faulty-shop", tmp_path), strict=False)), tmp_path)


def _click(browser: Browser, selector: str) -> None:
    browser.value(f"document.querySelector({selector!r}).click()")


def _is_on_screen(selector: str) -> str:
    """And neither folded away nor covered."""
    return f"""(() => {{
        const shown = document.querySelector({selector!r}), box = shown.getBoundingClientRect();
        return shown.contains(document.elementFromPoint(box.x + 8, box.y + 4));
    }})()"""


def _search(browser: Browser, words: str) -> list[str]:
    box = "document.querySelector('#filter input')"
    browser.value(f"({box}.value = {words!r}, {box}.dispatchEvent(new Event('input')))")
    return browser.value("[...document.querySelectorAll('.scenario[id]:not([hidden])')].map((row) => row.id)")


def test_the_first_screen_warns_against_the_document_as_written(run: Browser):
    assert "Do not deploy the document as written" in run.value("document.querySelector('.caution').innerText")
    assert run.value("document.querySelector('.caution').getBoundingClientRect().bottom") < _HEIGHT / 2


def test_the_count_of_lost_writes_leads_to_the_drills_that_add_up_to_it(run: Browser):
    link = "document.querySelector('.answers a[href=\"#writes\"]')"
    cells = "[...document.querySelectorAll('#writes [data-label=Acknowledged]')]"
    total = run.value(f"{cells}.reduce((sum, cell) => sum + Number(cell.textContent.replace(/\\D/g, '')), 0)")
    assert f"0of{total}acknowledged" in "".join(run.value(f"{link}.innerText").split())
    assert "4 of these scenarios needed a correction" in run.value(f"{link}.parentElement.innerText")


def test_a_correction_is_found_by_its_id_and_a_link_opens_what_the_search_has_hidden(run: Browser):
    found = _search(run, "C15")
    assert ("failover-broker-leader" in found, "failover-mysql-commits" in found) == (True, False)
    for _ in ("at first", "when the address has that anchor already"):
        _search(run, "failover/")
        _click(run, 'nav a[href="#group-throughput"]')
        run.wait_for(f"{_is_on_screen('#group-throughput h2')} && {_is_on_screen('#group-throughput .scenario')}")


def test_the_tab_key_passes_a_matrix_that_is_as_documented(run: Browser):
    buttons = "[...document.querySelectorAll('#group-isolation .access button')]"
    assert run.value(f"{buttons}.length") > 300
    assert run.value(f"{buttons}.filter((button) => button.tabIndex >= 0).length") < 10


def test_a_cause_leads_to_the_picture_of_its_drill_even_if_that_is_folded(verification: Browser):
    anchors = verification.value("[...document.querySelectorAll('.cause a[href^=\"#drill-\"]')].map((a) => a.hash)")
    assert "#drill-outage" in anchors
    for anchor in dict.fromkeys(anchors):
        _click(verification, f'.cause a[href="{anchor}"]')
        verification.wait_for(_is_on_screen(f"[id='{anchor[1:]}'] + .strips li"))


def test_a_lost_order_is_drawn_and_its_cause_quotes_a_log(verification: Browser):
    strips = "[...document.querySelectorAll('#drills .strips li')]"
    of_worker = f"{strips}.filter((strip) => strip.textContent.startsWith('journey order fault on shipping'))"
    assert verification.value(
        f"{of_worker}.some((strip) => strip.querySelector('.lost') && strip.querySelector('.harm'))"
    )
    assert verification.value("document.querySelectorAll('.cause .log pre').length") >= 3


def test_no_two_labels_of_an_axis_touch(verification: Browser):
    verification.value("document.querySelectorAll('details').forEach((fold) => fold.open = true)")
    gaps = verification.value("""[...document.querySelectorAll('.scale > span')].flatMap((axis) => {
        const shown = [...axis.children].filter((label) => label.checkVisibility({visibilityProperty: true}));
        const boxes = shown.map((label) => {
            const text = new Range();
            text.selectNodeContents(label);
            return text.getBoundingClientRect();
        });
        return boxes.slice(1).map((box, at) => box.left - boxes[at].right);
    })""")
    assert min(gaps) > 4
