"""What the stack commands do only for a stack of the user's own manifests."""
