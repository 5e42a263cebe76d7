"""``sim dashboard`` in headless Chromium: on a phone, by keyboard alone, and with markup in a server's log."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from sim.documented.containers.stack import DocumentedStack
from tests.docker.platform.browser import ENTER, ESCAPE, TAB, Browser, headless_chromium
from tests.docker.platform.dashboard_helpers import page

_PHONE, _DESKTOP = (360, 740), (1280, 800)
_LOADED = "[...document.querySelectorAll('[data-part]')].every((part) => 'shown' in part)"
_FOCUSED = "document.activeElement"
_FOCUS_IS_UNCOVERED = f"""(() => {{
    const box = {_FOCUSED}.getClientRects()[0];
    return {_FOCUSED}.contains(document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2));
}})()"""
_MOST_TABS = 300
_MARKUP = "<img src=x><b id=from-a-log>bold</b>"


@pytest.fixture(scope="module")
def served(platform: DocumentedStack, tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Browser, str]]:
    reports = str(tmp_path_factory.mktemp("reports"))
    with headless_chromium() as browser, page(platform, "--reports", reports) as url:
        yield browser, url


def _opened(served: tuple[Browser, str], size: tuple[int, int]) -> Browser:
    browser, url = served
    browser.open(url, *size)
    browser.wait_for(_LOADED)
    return browser


def _tab_to(browser: Browser, selector: str) -> None:
    for _ in range(_MOST_TABS):
        browser.press(TAB)
        if browser.value(f"{_FOCUSED}.matches({selector!r})"):
            assert browser.value(_FOCUS_IS_UNCOVERED)
            return
    pytest.fail(f"the Tab key does not reach {selector}")


def test_page_fits_a_phone(served: tuple[Browser, str]) -> None:
    """Nothing scrolls sideways, controls have the 24 pixels of WCAG 2.2, and the header leaves room for the content."""
    browser = _opened(served, _PHONE)
    browser.value("document.querySelectorAll('details').forEach((fold) => fold.open = true)")
    assert browser.value("document.documentElement.scrollWidth") <= _PHONE[0]
    controls = "[...document.querySelectorAll('button, select, input, nav a')]"
    small = f"{controls}.filter((one) => one.offsetParent && one.offsetHeight < 24).map((one) => one.outerHTML)"
    assert browser.value(small) == []
    browser.value("document.querySelector('nav a[href=\"#servers\"]').click()")
    header_bottom = browser.value("document.querySelector('.top').getBoundingClientRect().bottom")
    assert header_bottom <= browser.value("document.querySelector('#servers h2').getBoundingClientRect().top")
    assert header_bottom <= _PHONE[1] / 8
    assert browser.script_errors() == []


def test_log_is_opened_by_keyboard_and_its_markup_stays_text(
    served: tuple[Browser, str], platform: DocumentedStack
) -> None:
    """Focus returns to the button, although the list of servers was replaced while the log was open."""
    platform.servers.client("fluentbit").write("redis", f"{_MARKUP}\n")
    browser = _opened(served, _DESKTOP)
    _tab_to(browser, "#log-redis")
    browser.press(ENTER)
    browser.wait_for(f"document.querySelector('dialog[open] .log')?.textContent.includes({_MARKUP!r})")
    assert browser.value("document.getElementById('from-a-log')") is None
    browser.value("(part('servers').shown = '', refresh(part('servers')))")
    browser.press(ESCAPE)
    browser.wait_for(f"{_FOCUSED}.id === 'log-redis'")
    assert browser.script_errors() == []


def test_part_that_is_fetched_once_is_fetched_again_after_a_lost_request(served: tuple[Browser, str]) -> None:
    """Once it has arrived, it is left alone."""
    browser, url = served
    browser.call("goog/cdp/execute", cmd="Network.enable", params={})
    browser.call("goog/cdp/execute", cmd="Network.setBlockedURLs", params={"urls": ["*/parts/network"]})
    try:
        browser.open(url, *_DESKTOP)
        browser.wait_for("part('network').textContent.includes('does not answer')")
    finally:
        browser.call("goog/cdp/execute", cmd="Network.setBlockedURLs", params={"urls": []})
    browser.wait_for(_LOADED)
    fetches, seconds = browser.value("[part('network').asked, part('command').asked]")  # the latter: one a second
    browser.wait_for(f"part('command').asked > {seconds} + 5")
    assert browser.value("part('network').asked") == fetches


def test_the_first_screen_names_a_killed_database(served: tuple[Browser, str], platform: DocumentedStack) -> None:
    database = "orders-service-mysql"
    first = "document.querySelector('.problems li')"
    platform.control.kill(database)
    try:
        for width, height in ((1400, 900), (390, 740)):
            browser = _opened(served, (width, height))
            browser.wait_for(f"{first}?.querySelector('strong').textContent === {database!r}")
            assert browser.value(f"{first}.getBoundingClientRect().bottom") < height
            assert browser.value("document.documentElement.scrollWidth") <= width
    finally:
        platform.control.start(database)
        platform.wait_ready(database)
        platform.wait_ready("orders-service")


def test_scenario_is_run_by_keyboard_and_its_report_is_listed(served: tuple[Browser, str]) -> None:
    browser = _opened(served, _DESKTOP)
    _tab_to(browser, "nav a[href='#runs']")
    browser.press(ENTER)
    _tab_to(browser, "[name=scenarios]")
    browser.press(f"observability/logs-stack-trace{ENTER}")
    browser.wait_for("document.querySelector('#printed .pass')")
    assert "logs-stack-trace" in browser.value("document.querySelector('#printed pre').textContent")
    browser.wait_for("document.querySelector('#runs li.pass a')")
    assert browser.script_errors() == []
