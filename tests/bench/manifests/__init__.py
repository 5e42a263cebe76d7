"""The commands that take a user's manifests."""
