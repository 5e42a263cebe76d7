"""A RabbitMQ in a user's manifests: its settings, its state and its use."""
