"""Connections, signatures and errors of the S3 protocol."""
