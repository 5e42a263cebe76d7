"""Compares two builds over several runs each: which changes exceed the noise, and which results stay open."""
