"""``sim run --context``: the documented platform in a cluster of the user's."""
