"""A changed file is named as its container has it."""

import pytest

from sim.cluster.nodes.changes import FileChange
from sim.develop.checkpoints.members import Member
from sim.testing.manifest_files import Mount, StackFiles


@pytest.mark.parametrize(
    ("sub_path", "expected"),
    [("", "/uploads/web/scan of web"), ("web", "/uploads/scan of web"), ("other", "web/scan on a volume of web")],
)
def test_the_path_is_that_below_its_mount(sub_path, expected):
    files = StackFiles(None, [], {"pvc": [Mount(Member("web", {}, plan_name="web"), "main", "/uploads", sub_path)]})
    assert files.describe(FileChange("pvc", "was changed", "web/scan")) == f"{expected} was changed."
