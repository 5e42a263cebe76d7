"""Notes whatever goes wrong in the pods, from before the first is applied. It does not ask why."""
