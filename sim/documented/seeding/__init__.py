"""Fills a running platform with a realistic shop generated from a seed, through the gateway, as an administrator would.

In reading order: ``shop`` (the data types), ``words`` and ``pages`` (the vocabulary and texts), ``pictures`` (PNG),
``generate`` (a shop from a seed; pure), ``client`` (a gateway client with retries), ``fill`` (create what is missing,
change nothing that exists).
"""
