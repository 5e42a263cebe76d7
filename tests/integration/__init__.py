"""What runs the long tests of ``tests/docker``: their groups, results by commit, durations and parts."""
