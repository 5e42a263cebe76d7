"""The entries of the history, each as a typed record. The steps write them, and the checks read them."""
