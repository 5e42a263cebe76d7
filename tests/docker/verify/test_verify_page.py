"""The page of ``sim verify`` in headless Chromium, with 100 workloads and markup in their names. It needs no engine."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from sim.verify.report.formats.page import render_page
from tests.docker.platform.browser import ENTER, TAB, Browser, headless_chromium
from tests.unit.samples.verifications.verify_page_sample import MARKUP, Shop

_PHONE, _DESKTOP = (360, 740), (1280, 800)
_UNFOLD = "document.querySelectorAll('details').forEach((fold) => fold.open = true)"
_BOXES = "[...document.querySelectorAll('#map .node rect')].map((each) => each.getBoundingClientRect())"
_MOST_TABS = 60
_Served = tuple[Browser, str]


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[_Served]:
    file = tmp_path_factory.mktemp("page") / "index.html"
    file.write_text(render_page(Shop(49, suffix=MARKUP).whole()), encoding="utf-8")
    with headless_chromium() as browser:
        yield browser, file.as_uri()


def _opened(served: _Served, size: tuple[int, int], scheme: str = "light") -> Browser:
    browser, url = served
    features = [{"name": "prefers-color-scheme", "value": scheme}]
    browser.call("goog/cdp/execute", cmd="Emulation.setEmulatedMedia", params={"features": features})
    browser.open(url, *size)
    return browser


def _tab_to(browser: Browser, selector: str) -> None:
    for _ in range(_MOST_TABS):
        browser.press(TAB)
        if browser.value(f"document.activeElement.matches({selector!r})"):
            return
    pytest.fail(f"the Tab key does not reach {selector}")


def _luminance(colour: str) -> float:
    """Of ``rgb(r, g, b)``, as WCAG 2 defines it."""
    shares = [int(each) / 255 for each in colour[4:-1].split(",")]
    red, green, blue = (each / 12.92 if each <= 0.04045 else ((each + 0.055) / 1.055) ** 2.4 for each in shares)
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue


def test_names_are_text_and_nothing_is_loaded(served: _Served) -> None:
    browser = _opened(served, _DESKTOP)
    assert browser.value("document.querySelectorAll('img, script, #injected').length") == 0
    for name in ("map", "connections", "drills", "blast"):
        assert MARKUP in browser.value(f"document.getElementById('{name}').textContent")
    assert browser.value("performance.getEntriesByType('resource').length") == 0
    assert browser.script_errors() == []


@pytest.mark.parametrize("size", [_PHONE, _DESKTOP])
def test_the_page_fits_and_no_box_of_the_map_is_small_or_covered(served: _Served, size: tuple[int, int]) -> None:
    browser = _opened(served, size)
    browser.value(_UNFOLD)
    assert browser.value("document.documentElement.scrollWidth") <= size[0]
    boxes = browser.value(_BOXES)
    assert len(boxes) == 100
    assert min(each["height"] for each in boxes) >= 24
    for one in boxes:
        in_column = (each for each in boxes if each["left"] < one["right"] and one["left"] < each["right"])
        assert sum(each["top"] < one["bottom"] and one["top"] < each["bottom"] for each in in_column) == 1
    assert browser.value("document.querySelector('.strips svg').getBoundingClientRect().width") >= 280


@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_names_in_the_map_can_be_read_in_light_and_dark(served: _Served, scheme: str) -> None:
    browser = _opened(served, _DESKTOP, scheme)
    assert (_luminance(browser.value("getComputedStyle(document.body).backgroundColor")) < 0.1) is (scheme == "dark")
    fills = "['rect', '.name'].map((part) => getComputedStyle(node.querySelector(part)).fill)"
    for pair in browser.value(f"[...document.querySelectorAll('#map .node')].map((node) => {fills})"):
        darker, lighter = sorted(map(_luminance, pair))
        assert (lighter + 0.05) / (darker + 0.05) >= 4.5


def test_the_keyboard_reaches_a_probe_and_opens_a_drill(served: _Served) -> None:
    browser = _opened(served, _DESKTOP)
    _tab_to(browser, "nav a[href='#connections']")
    browser.press(ENTER)
    _tab_to(browser, ".breach button")
    assert "server-open-to-cluster" in browser.value("document.activeElement.nextSibling.innerText")
    assert browser.value("document.activeElement.nextSibling.checkVisibility()")
    _tab_to(browser, ".drill:not([open]) > summary")
    browser.press(ENTER)
    assert "7 of 20 requests failed" in browser.value("document.activeElement.parentNode.innerText")
