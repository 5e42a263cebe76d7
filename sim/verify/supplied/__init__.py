"""What a deployment takes from outside its manifests, as objects for sim's own cluster. Pure, but for reading files.

``supplies.py`` is the entry. It makes Secrets and ConfigMaps, lets their addresses lead to servers, and adds a server
for each host outside the cluster: one of a known kind, or what the settings have ``described``.
What is probably misspelt is never supplied.
"""
