"""``sim up PATH``: the user's manifests as a stack to develop on, with its watch and its checkpoints."""
