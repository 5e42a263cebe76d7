"""A Compose project that is already up, as a stack under test."""
