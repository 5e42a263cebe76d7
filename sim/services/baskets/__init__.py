"""Baskets: one current basket per user, with current catalogue prices. An order removes exactly what was bought.

In reading order: ``api`` (routes and bodies), ``contents`` (baskets in the database), ``basket_cache`` (baskets in
Redis), ``shopping`` (handlers for the owner's requests), ``event_handlers`` (handlers for events), ``service``.
"""
