"""An S3 server in a user's manifests: its settings, its state and its use."""
