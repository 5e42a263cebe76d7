"""The dashboard of the example shop in headless Chromium: its buttons, and the page while the stack goes away."""

from __future__ import annotations

import json
import shutil

import pytest

from tests.docker.example_shop import SHOP
from tests.docker.kept import removed_afterwards
from tests.docker.platform.browser import Browser, headless_chromium
from tests.docker.platform.dashboard_helpers import page
from tests.docker.shared_cluster import skip_without_cluster
from tests.docker.usage.exercise_helpers import sim

_STACK = "shown-shop"
_TEXT = "document.body.innerText"
_IS_READY = f"{_TEXT}.includes('pods are Ready')"
_FORM = "part('inject').querySelector('form')"
_IS_DONE = "document.querySelector('#printed .pass')"


@pytest.fixture(scope="module")
def browser(tmp_path_factory):
    skip_without_cluster()
    folder = tmp_path_factory.mktemp("shop")
    with pytest.MonkeyPatch.context() as patch, headless_chromium() as opened:
        patch.setenv("XDG_STATE_HOME", str(folder / "state"))
        patch.chdir(shutil.copytree(SHOP, folder / "shop"))
        with removed_afterwards(_STACK):
            started = sim(_STACK, "up", "overlays/corrected", "--build")
            assert not started.returncode, started.stderr
            yield opened


@pytest.fixture
def shown(browser: Browser):
    with page(_STACK) as url:
        browser.open(url, 1280, 800)
        browser.wait_for(f"{_IS_READY} && {_FORM}")
        yield browser
        assert browser.script_errors() == []


def _choose(browser: Browser, fault: str) -> list[str]:
    """Returns the targets that the form then offers."""
    browser.value(
        f"({_FORM}.fault.value = {fault!r}, {_FORM}.fault.dispatchEvent(new Event('change', {{bubbles: 1}})))"
    )
    return browser.value(f"[...{_FORM}.elements.target.options].map((option) => option.value)")


def _inject(browser: Browser, fault: str, target: str) -> None:
    assert target in _choose(browser, fault)
    browser.value(f"({_FORM}.elements.target.value = {target!r}, {_FORM}.requestSubmit())")


def _addresses() -> dict[str, str]:
    return {row["name"]: row["address"] for row in json.loads(sim(_STACK, "status", "--json").stdout)["servers"]}


def test_the_form_offers_only_what_can_work(shown: Browser):
    faults = shown.value(f"[...{_FORM}.fault.options].map((option) => option.value)")
    assert not {"disk-full", "image-change", "429", "read-only"} & set(faults)
    assert all(zone.startswith("zone-") for zone in _choose(shown, "zone-loss"))
    assert "orders" in _choose(shown, "rollout")
    assert "orders" not in _choose(shown, "power-loss")


@pytest.mark.parametrize(("named", "other"), [("orders-0", "orders-1"), ("orders-1", "orders-0")])
def test_the_pod_that_is_named_is_deleted(shown: Browser, named, other):
    before = _addresses()
    _inject(shown, "delete", named)
    shown.wait_for(_IS_DONE)
    after = _addresses()
    assert (after[named] != before[named], after[other]) == (True, before[other])


def test_a_restart_in_the_red_row_asks_about_data_and_ends_the_fault(shown: Browser):
    _inject(shown, "stop", "redis")
    assert "may lose data" in shown.answer_dialog(accepts=True)
    shown.wait_for(f"{_IS_DONE} && document.getElementById('broken-restart-redis') && {_TEXT}.includes('injected')")
    shown.value("document.getElementById('broken-restart-redis').click()")
    assert "redis" in shown.answer_dialog(accepts=True)
    shown.wait_for(f"{_IS_DONE} && part('command').innerText.includes('sim restart')")
    shown.wait_for(f"{_IS_READY} && !{_TEXT}.includes('injected')")


def test_a_crash_loop_is_healed_by_the_button(shown: Browser):
    _inject(shown, "crash-loop", "shipping")
    shown.wait_for("document.getElementById('heal')")
    shown.value("document.getElementById('heal').click()")
    shown.wait_for(f"{_IS_DONE} && part('command').innerText.includes('fault heal')")
    shown.wait_for(f"{_IS_READY} && !{_TEXT}.includes('injected')")


def test_the_page_tells_that_its_dashboard_has_ended(browser: Browser):
    with page(_STACK) as url:
        browser.open(url, 390, 740)
        browser.wait_for(_IS_READY)
    browser.wait_for(f"{_TEXT}.includes('The dashboard does not answer')")
    assert not browser.value(f"/Ready|Inject$/m.test({_TEXT})")


def test_the_page_follows_a_stack_that_is_stopped_resumed_and_removed(shown: Browser):
    assert not sim(_STACK, "down", "--keep-data").returncode
    shown.wait_for(f"{_TEXT}.includes('is stopped')")
    assert not shown.value(_IS_READY)
    assert not sim(_STACK, "up", "overlays/corrected", "--build").returncode
    shown.wait_for(_IS_READY)
    assert not sim(_STACK, "down", "--yes").returncode
    for _ in ("as it is", "after a reload"):
        shown.wait_for(f"{_TEXT}.includes('Stack {_STACK} is down') && {_TEXT}.includes('sim up')")
        assert not shown.value(f"/ready|refused/i.test({_TEXT})")
        shown.call("refresh")
