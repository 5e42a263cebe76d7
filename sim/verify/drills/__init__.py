"""The drills of step 5. Each is one file in :mod:`.faults`, and one line in :data:`.table.DRILLS`."""
