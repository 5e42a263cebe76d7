"""The drills of step 5. Each is one file in :mod:`.faults`, and one line in :data:`.table.DRILLS`.

``groups.py`` splits the workloads into drill groups, and ``steps/copies.py`` starts further copies of the deployment.
One group on one copy is a track (``track.py``), with a thread, a runner and a ``Deployed`` of its own. All tracks take
their turns from one schedule. They share the cores through ``restart_limit.py``, and a cluster's cordons and taints
through ``cluster/shared_nodes.py``; a drill's record says what it needs of both. Ctrl-C reaches the threads when they
sleep on the recorder's clock. A track has a damaged copy installed anew by ``restoration.py``; an observer reports
damage with ``why_unsteady``.

Observations are marked with ``copy`` and ``drill_group``, so a check that pairs events by their time must compare their
track too. The checks get the first copy's history with the drills of all, and only symptoms are judged copy by copy.
Each copy's meter counts the others as contention, and ``checks/unconfirmed.py`` finds what must therefore be repeated.
Merged shards become further copies. A journey's books are kept over all attempts of one copy, also those that a later
one replaces.
"""
