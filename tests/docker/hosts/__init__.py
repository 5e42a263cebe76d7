"""Other engines, users and machines."""
