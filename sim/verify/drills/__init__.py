"""The drills of step 5. Each is one file with a :class:`.drill.Drill`, and one line in :data:`.table.DRILLS`."""
