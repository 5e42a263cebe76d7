"""A stand-in for Argo CD: it syncs Applications from Git repositories on this machine."""
