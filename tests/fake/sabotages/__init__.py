"""Defects that are planted in the in-memory platform, and which its scenarios must find."""
