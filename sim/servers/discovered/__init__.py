"""What sim must know of a server that it discovers in a user's manifests. Each kind's folder supplies it."""
