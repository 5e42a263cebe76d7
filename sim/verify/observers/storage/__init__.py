"""Observes the files and volumes of applications."""
