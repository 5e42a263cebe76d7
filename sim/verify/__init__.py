"""``sim verify``: the user's own manifests are audited, compared with a topology, started and drilled.

``pipeline.py`` has the stages of a run. The folders above ``saved/`` in the layer contract act on a cluster and only
write history. ``saved/``, ``report/``, ``causes/`` and ``checks/`` work from files alone, as ``sim judge`` does.
"""
