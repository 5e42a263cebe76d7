"""A plan: the pods of one stack, with their addresses, files and limits."""
