"""All that serves only the documented platform: its plans, stacks and manifests, and the run of its scenarios."""
