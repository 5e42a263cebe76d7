"""Copies of a stack's files, taken while nothing writes, and the return to them. They know nothing of the servers."""
