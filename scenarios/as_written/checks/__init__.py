"""Evaluates the histories of the scenarios that run the document as written."""
