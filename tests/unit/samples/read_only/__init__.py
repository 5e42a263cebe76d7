"""A fifth backend, as an example: models in memory that can be read and not changed."""
