"""One folder for each kind of server: its plan, client, readiness probe and in-memory model."""
