"""Decides whether a request may go on: its client, its token, rate limits and circuit breakers."""
