"""The reference pages and JSON Schemas of the files that users write, generated from their models."""
