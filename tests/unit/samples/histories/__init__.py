"""Histories for the checks to judge."""
