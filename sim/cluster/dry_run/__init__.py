"""Asks a real API server whether it takes manifests, without running anything of them."""
