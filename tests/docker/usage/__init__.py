"""What developers do: the manual's commands, pytest, their own services and manifests."""
