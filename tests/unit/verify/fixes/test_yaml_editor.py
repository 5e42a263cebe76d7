"""Only the characters of the edited field change, in any layout; else there is no edit."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.verify.fixes.change import NoPatchError, Verb
from sim.verify.fixes.source_edits import SourceEdit
from sim.verify.fixes.templates import masked, value_behind
from sim.verify.fixes.yaml_editor import edited

SET, REMOVE, APPEND = Verb.SET, Verb.REMOVE, Verb.APPEND


@pytest.mark.parametrize(
    ("old", "verb", "path", "value", "new"),
    [
        ("a:   1  # why\nb: 2\n", SET, ("a",), 0, "a:   0  # why\nb: 2\n"),
        ("é: 'x'\n", SET, ("é",), "it's", "é: 'it''s'\n"),
        ("a: x\n", SET, ("a",), "yes", 'a: "yes"\n'),
        ("a:\n    b: 1 # c\n\n# d\nd: 1", SET, ("a", "c", "e"), 2, "a:\n    b: 1 # c\n    c:\n      e: 2\n\n# d\nd: 1"),
        ("a:\nb: 1\n", SET, ("a", "c"), 2, "a:\n  c: 2\nb: 1\n"),
        ("a: {} # c\n", SET, ("a", "c"), 2, "a: # c\n  c: 2\n"),
        ("a: {b: 1}\n", SET, ("a", "c"), {"d": [1]}, "a: {b: 1, c: {d: [1]}}\n"),
        ("a: {b: 1, c: 2}\n", REMOVE, ("a", "b"), None, "a: {c: 2}\n"),
        ("a: {b: 1, c: 2}\n", REMOVE, ("a", "c"), None, "a: {b: 1}\n"),
        ("a:\n- b: 1\n  c: 2\n", REMOVE, ("a", 0, "b"), None, "a:\n- c: 2\n"),
        ("a:\n- b: 1\n  c: 2\n- d\n", REMOVE, ("a", 0), None, "a:\n- d\n"),
        ("a:\n- x\nb: 1\n", APPEND, ("a",), ["--y"], "a:\n- x\n- --y\nb: 1\n"),
        ("a: [x,]\n", APPEND, ("a",), ["1"], 'a: [x, "1",]\n'),
        ("a:\n  - x\n  - z\nb: 1\n", SET, ("a",), ["w"], "a:\n  - w\nb: 1\n"),
        ("a: |\n  x = 0\n\n   z\n\nb: 1\n", SET, ("a",), "x = 1\n\n z\n", "a: |\n  x = 1\n\n   z\n\nb: 1\n"),
        ("a: |\n  x\n", SET, ("b",), 1, "a: |\n  x\nb: 1\n"),
        ("a: &x 1\nb:\n  c: *x\n", SET, ("b", "d"), 1, "a: &x 1\nb:\n  c: *x\n  d: 1\n"),
    ],
)
def test_an_edit_changes_nothing_else(old, verb, path, value, new):
    assert edited(old, verb, path, value) == new


@pytest.mark.parametrize(
    ("text", "path"),
    [
        ("a: &x {b: 1}\nc: *x\n", ("a", "b")),
        ("a: &x {b: 1}\nc: *x\n", ("c", "b")),
        ("a: &x {b: {d: 1}}\nc:\n  <<: *x\n", ("c", "b", "e")),
        ("a: 1\na: 3\n", ("a",)),
        ("a: &x [*x]\n", ("b",)),
        ("a: [\n", ("a",)),
    ],
)
def test_what_would_change_more_is_refused(text, path):
    with pytest.raises(NoPatchError):
        edited(text, SET, path, 2)


def test_a_template_is_edited_only_where_it_is_literal():
    template = "{{- if .Values.on }}\na: {{ .Values.a }}\nb: 1\n{{- end }}\n"
    assert edited(template, SET, ("b",), 0, masked) == template.replace("b: 1", "b: 0")
    with pytest.raises(NoPatchError):
        edited(template, SET, ("a",), 0, masked)


def test_only_a_field_inside_a_block_of_values_comes_from_them():
    template = "pod:\n  name: a\n  limits:\n    {{- toYaml .Values.web.limits | nindent 4 }}\n"
    assert value_behind(template, ("pod", "limits", "cpu"), {}, "a") == (("web", "limits"), ("cpu",))
    assert value_behind(template, ("pod", "args"), {}, "a") is None


def test_line_ends_the_byte_order_mark_and_other_documents_stay():
    edit = SourceEdit(Path("a.yaml"), 1, SET, ("b",), 2)
    assert edit.applied_to("\ufeffa: 1\r\n--- # next\r\na: 1\r\n") == "\ufeffa: 1\r\n--- # next\r\na: 1\r\nb: 2\r\n"
    with pytest.raises(NoPatchError, match="mixed"):
        edit.applied_to("a: 1\r\n---\na: 1\n")


def test_a_new_object_never_changes_the_value_that_ends_its_file():
    edit = SourceEdit(Path("a.yaml"), 0, Verb.ADD_OBJECT, (), {"b": 1})
    assert edit.applied_to("a: |-\n  text") == "a: |-\n  text\n---\nb: 1\n"
    with pytest.raises(NoPatchError, match="would change that value"):
        edit.applied_to("a: |\n  text")


def test_an_anchor_that_is_in_use_is_named_as_the_obstacle():
    assert edited("a: &x 1\nb: *x\nc: 2\n", Verb.REMOVE, ("c",), None) == "a: &x 1\nb: *x\n"
    with pytest.raises(NoPatchError, match="anchor"):
        edited("a: &x 1\nb: *x\nc: 2\n", Verb.REMOVE, ("a",), None)
