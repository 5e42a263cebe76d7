"""Requests, replies and events over AMQP."""
