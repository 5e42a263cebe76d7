"""Drafts a journey from the forms of an application's pages. Pure."""

from __future__ import annotations

import re
from collections.abc import Sequence

from sim.verify.events.journey_drafts import TO_FILL_IN, DraftRequest, JourneyDraft
from sim.verify.observers.journey_drafts import words
from sim.verify.observers.journey_drafts.pages import Field, Form

_TEXTS = ("textarea", "text")
_MAX_LOGIN_NAMES = 2
_FILE_ENDING = re.compile(r"\.(?!php|html?|aspx?|jsp)\w{2,5}$")
_LOGIN_PATH = re.compile(r"^[^?]*\b(?:log|sign)[-_]?in\b", re.IGNORECASE)
_BY_KIND = {"email": words.EMAIL, "number": "1", "date": "2030-01-01", "url": "https://example.com/"}


def links_to_follow(links: Sequence[str]) -> list[str]:
    """Those that may have a form, the most likely first. Some applications delete or log out by GET."""

    def rank(link: str) -> tuple[bool, int, bool, int]:
        return bool(words.LOGIN.search(link)), words.rank_path(link), bool(words.SIGN_UP.search(link)), link.count("-")

    pages = (link for link in links if not _FILE_ENDING.search(link.partition("?")[0]))
    return sorted((link for link in pages if not words.NO_WRITE.search(link)), key=rank, reverse=True)


def draft_from_forms(forms: Sequence[Form], origin: str) -> JourneyDraft | None:
    """A journey for the most likely form. If a login hides all others, the user has to fill in the write."""
    login = next(filter(_is_login, forms), None)
    setup = _submit(login, origin, _login_values(login)) if login else ()
    form = max(filter(_may_store, forms), key=_rank, default=None)
    if form:
        write = _submit(form, origin, _values_with_id(form))
        is_sign_up = bool(form.of_kind("password"))
        return JourneyDraft(
            name=words.name_after(form.action), page=form.page, setup=() if is_sign_up else setup, write=write
        )
    if login:
        unknown = DraftRequest(url=f"{origin}/{TO_FILL_IN}", form={TO_FILL_IN: words.ID})
        return JourneyDraft(name="write", page=login.page, setup=setup, write=(unknown,))
    return None


def _is_login(form: Form) -> bool:
    names = form.of_kind("text", "email")
    return len(form.of_kind("password")) == 1 and len(names) <= _MAX_LOGIN_NAMES and not _is_sign_up(form)


def _is_sign_up(form: Form) -> bool:
    return bool(words.SIGN_UP.search(form.action.partition("?")[0]))


def _may_store(form: Form) -> bool:
    has_room_for_an_id = bool(form.of_kind(*_TEXTS, "email", "file"))
    is_about_a_login = bool(form.of_kind("password") or _LOGIN_PATH.search(form.action)) and not _is_sign_up(form)
    return has_room_for_an_id and not is_about_a_login and not words.NO_WRITE.search(form.action)


def _rank(form: Form) -> tuple[bool, int, bool]:
    return not _is_sign_up(form), words.rank_path(form.action), bool(form.of_kind("textarea", "file"))


def _login_values(form: Form) -> dict[str, str]:
    return _values(form) | {field.name: TO_FILL_IN for field in form.of_kind("text", "email")}


def _values_with_id(form: Form) -> dict[str, str]:
    texts = [field for field in form.of_kind(*_TEXTS) if "mail" not in field.name.lower()]
    carrier = max(texts, key=lambda field: (field.is_required, words.rank_field(field.name)), default=None)
    return _values(form) | ({carrier.name: words.ID} if carrier else {})


def _values(form: Form) -> dict[str, str]:
    """What a browser would send with the first button. A hidden value may be a token, so it comes from the page."""
    unsent = form.of_kind("submit")[1:] + form.of_kind("file", "button", "reset", "image")
    unsent += [field for field in form.of_kind("checkbox", "radio") if not field.is_required]
    return {field.name: _value(field) for field in form.fields if field not in unsent}


def _value(field: Field) -> str:
    if field.kind == "hidden":
        return words.from_answer(field.name) or TO_FILL_IN
    if field.kind == "password":
        return TO_FILL_IN
    if field.kind in {"select", "submit", "checkbox", "radio"}:
        return field.value if words.is_literal(field.value) else TO_FILL_IN
    return words.EMAIL if "mail" in field.name.lower() else _BY_KIND.get(field.kind, words.ANY_TEXT)


def _submit(form: Form, origin: str, values: dict[str, str]) -> tuple[DraftRequest, ...]:
    """The form's request, after that for its page if it has hidden values."""
    files = {field.name: words.UPLOAD for field in form.of_kind("file")[:1]}
    post = DraftRequest(url=origin + form.action, form=values, files=files)
    return (DraftRequest(url=origin + form.page), post) if form.of_kind("hidden") else (post,)
