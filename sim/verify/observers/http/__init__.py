"""Sends HTTP requests to the applications."""
