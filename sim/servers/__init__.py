"""One folder for each kind of server in anybody's manifests: recognition, client, ledger and image."""
