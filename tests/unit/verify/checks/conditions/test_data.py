"""When writes and files count as kept, as lost, or as not known."""

from __future__ import annotations

import pytest

from sim.verify.checks.survives.partition import judge_partition
from sim.verify.checks.survives.workloads import judge_survives
from sim.verify.events import operations as ops
from sim.verify.events.drill_names import PARTITION
from tests.unit.samples.pod_files_sample import EMPTY_DIR, web
from tests.unit.samples.verify_live_sample import seen
from tests.unit.verify.checks.conditions.histories import in_drill, not_recovered, verdicts
from tests.unit.verify.checks.test_files import EMPTY, FILLED, ORDERS, journey, replaced
from tests.unit.verify.checks.test_survives import SHOP, unread, with_ledger

_KEPT = with_ledger(loses=False)
_LOST = with_ledger(loses=True)


@pytest.mark.parametrize(("history", "expected"), [(_LOST, "critical"), (_KEPT, "")])
def test_lost_writes_are_reported_although_the_server_has_not_recovered(history, expected):
    assert verdicts(judge_survives(not_recovered(history), SHOP), "writes-lost") == expected


@pytest.mark.parametrize(
    ("history", "expected"),
    [
        (_KEPT, "PASS"),
        (_LOST, "critical"),
        (with_ledger(loses=False, control=False), "UNKNOWN"),
        (with_ledger(loses=True, control=False), "critical"),
        (unread(rig_error=True), "UNKNOWN"),
        (not_recovered(unread(rig_error=True)), ""),
        (not_recovered(_LOST), "critical"),
    ],
)
def test_a_partition_passes_only_if_a_loss_would_have_been_seen(history, expected):
    assert verdicts(judge_partition(in_drill(history, PARTITION), SHOP), "writes-lost") == expected


@pytest.mark.parametrize(
    ("found", "expected"), [({"a": 1, "b": 1}, "warning"), ({"a": 1, "b": 0}, "critical"), ({}, "critical")]
)
def test_lost_files_were_only_a_copy_if_every_write_is_found_again(found, expected):
    writes = [seen(ops.JOURNEY_WRITE, "Journey order", at_s=-1.0, id=name, latency_s=0, intended_s=0) for name in "ab"]
    tallies = [{"store": None, "usual": 1, "found": found}]
    count = seen(ops.JOURNEY_COUNT, "Journey order", at_s=9.0, part="delete", hit=[], when="", tallies=tallies)
    results = replaced(web(EMPTY_DIR), FILLED, EMPTY, journey(ORDERS), *writes, after=[count])
    assert verdicts(results, "files-lost") == expected
