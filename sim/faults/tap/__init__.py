"""A program that sees each TCP segment between a pod and some peers, and lets it pass, delays it or drops it.

It runs on the engine's host, in the pod's network namespace, and needs only Python and iptables there.
"""
