"""Programs that run in pods. They are sent there as text, and need nothing but Python's standard library."""
