"""Products: the catalogue and its search, stock and reservations, images.

In reading order: ``api`` (routes and bodies), ``search`` (search terms and cursors), ``catalogue_cache`` (the Redis
cache), ``catalogue``, ``stock`` (every change of stock), ``inventory`` (receiving and correcting stock),
``reservations`` (reserving stock for an order), ``sales`` (handlers for order events), ``images``, ``service``.
"""
