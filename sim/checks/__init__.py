"""Checks of a history that both sides share: the ledger of writes, outages, recovery and statistics."""
