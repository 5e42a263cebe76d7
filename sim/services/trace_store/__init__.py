"""A stand-in for Jaeger where its image is not available: receives OTLP over HTTP and serves the core query API."""
