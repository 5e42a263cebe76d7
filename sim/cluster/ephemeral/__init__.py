"""``--deploy``: namespaces that sim creates in a cluster of the user's, cuts off from the rest, and removes again."""
