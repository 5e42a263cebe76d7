"""The drills of the RabbitMQ cluster."""
