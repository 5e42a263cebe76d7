"""The fake runtime: models of the documented servers in memory. Scenarios run on it in seconds, without containers.

``platform`` combines the models behind the same protocols as the real clients. Each other module models one kind of
server, and configures it from the plan's own files and flags. The models contain no knowledge of scenarios. A run on
them is recorded as runtime ``fake``, with image digests that say so.
"""
