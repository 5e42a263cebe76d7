"""``sim init``: a first topology from a Compose file or from manifests.

``compose.py`` and ``workloads.py`` read both into the parts of ``part.py``; ``links.py`` finds who uses whom,
``variables.py`` rewrites their variables, ``drafting.py`` decides what each becomes, and
 ``commented_yaml.py`` writes the file.
"""
