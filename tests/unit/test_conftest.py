"""The hooks that keep one test's leftovers from failing another."""

from __future__ import annotations

import ast
import gc


class _ParsesWhenCollected:
    def __init__(self):
        self.cycle = self

    def __del__(self):
        ast.parse("1 / 0")


def test_a_finalizer_does_not_break_a_parse():
    statement_count = gc.get_threshold()[0]
    _ParsesWhenCollected()
    assert len(ast.parse("pass\n" * statement_count).body) == statement_count
    assert gc.isenabled()
