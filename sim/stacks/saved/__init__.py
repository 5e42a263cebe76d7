"""What sim keeps on disk about stacks between commands."""
