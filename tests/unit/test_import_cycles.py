"""No file imports itself by way of others: not for its types either, nor inside a function."""

from __future__ import annotations

import json
import subprocess
import sys
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

# In a new process: in this one, the name "scenarios" may already stand for sim.scenarios.
_IMPORTS = """
import grimp, json
graph = grimp.build_graph("sim", "scenarios", cache_dir=None)
print(json.dumps({module: list(graph.find_modules_directly_imported_by(module)) for module in graph.modules}))
"""


def _cycle(imports):
    try:
        TopologicalSorter(imports).prepare()
    except CycleError as error:
        return error.args[1]
    return []


def test_no_file_is_part_of_an_import_cycle():
    imports = json.loads(subprocess.check_output([sys.executable, "-c", _IMPORTS], cwd=Path(__file__).parents[2]))
    assert len(imports) > 1000
    assert _cycle(imports) == []


def test_a_cycle_is_found():
    assert set(_cycle({"a": {"b"}, "b": {"c"}, "c": {"a"}, "d": {"a"}})) == {"a", "b", "c"}
