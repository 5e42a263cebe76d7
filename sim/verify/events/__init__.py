"""The entries of the history. The steps write them, and the checks read them."""
