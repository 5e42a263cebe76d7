"""The steps of ``sim verify``: the user's own manifests, read, compared, started and drilled."""
