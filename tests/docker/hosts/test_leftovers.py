"""What a killed rig leaves of making images is swept, too."""

from __future__ import annotations

import json
import subprocess
import sys

from sim.engine.connection import connect
from sim.engine.images.ensure import ensure_images
from sim.engine.images.leftovers import remove_finished_tasks, task_labels
from sim.engine.images.store import LABEL_TASK

_PRINT_LABELS = "import json, sim.engine.images.leftovers as l; print(json.dumps(l.task_labels('swept')))"


def test_stopped_helpers_are_removed_unless_their_process_lives() -> None:
    """Those of earlier releases do not name their process."""
    client = connect()
    image = ensure_images(["pause"], say=print)["pause"].reference
    ended = json.loads(subprocess.run([sys.executable, "-c", _PRINT_LABELS], capture_output=True, check=True).stdout)
    for labels in (ended, {LABEL_TASK: "swept"}):
        client.containers.create(image, labels=labels)
    in_use = client.containers.create(image, labels=task_labels("swept"))
    try:
        remove_finished_tasks(client)
        left = client.api.containers(all=True, filters={"label": f"{LABEL_TASK}=swept"})
        assert {one["Id"] for one in left if one["State"] != "removing"} == {in_use.id}
    finally:
        in_use.remove(force=True)
