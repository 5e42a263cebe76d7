"""``--fix``: from findings to a patch, and its proof on a copy. ``rules/table.py`` has the fixes.

To add one, write a function from a ``Finding`` to a ``Change`` in ``rules/``, and its row in that table. It edits
objects as they are deployed; ``placement.py`` finds their source. For advice it raises ``NoPatchError``. A ``Change``
needs a proof unless its ``risk`` is ``NO_RISK``, and the proof withdraws it for a loss or a rejection that it does not
declare. A server's settings are in the ``corrections.py`` of its folder in ``sim/servers/``.
"""
