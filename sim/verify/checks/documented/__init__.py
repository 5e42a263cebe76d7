"""Step 2: the differences between what manifests deploy and what the topology documents.

The documented side is the inventory of the manifests that sim renders from the topology, so both sides have one shape.
"""
