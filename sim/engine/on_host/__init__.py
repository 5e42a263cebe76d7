"""What runs on the engine's host, in the container of :mod:`..host_helper`.

It has only the standard library. A function that sim calls takes and returns only what JSON has.
"""
