"""Publishes and consumes over AMQP."""
