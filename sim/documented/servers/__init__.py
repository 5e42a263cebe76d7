"""One folder for each kind of server that a topology can have: its plan, readiness probe and scenarios' client."""
