"""``sim verify --since``: runs the live steps for what changed since a report, and carries the other results over."""
