"""Stands in for the operators whose custom resources the documented platform uses."""
