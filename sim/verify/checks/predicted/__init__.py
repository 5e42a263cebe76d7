"""Outages that the manifests already show. Step 1 predicts them, and a drill confirms or withdraws most."""
