"""Which settings count as the trainee's."""

from __future__ import annotations

from sim.exercises.setting_edits import SettingEdits


def test_a_node_that_goes_or_returns_is_no_edit_and_a_new_value_is() -> None:
    edits = SettingEdits()
    for settings in ({}, {"a limit": "1"}, {"a limit": "1", "b limit": "1"}, {"b limit": "1"}):
        edits.see(settings)
    assert edits.edited == {}

    edits.see({"a limit": "2", "b limit": "1"})
    assert edits.edited == {"a limit": "2"}
