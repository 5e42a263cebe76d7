"""Reads and changes a running RabbitMQ cluster as its administrator."""
