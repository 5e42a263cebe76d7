"""The effects of a change to manifests: on objects, connections, permissions and disruption budgets."""
