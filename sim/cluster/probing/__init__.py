"""What sim runs inside a cluster, through the API alone: probers in pods, and a relay for its own connections."""
