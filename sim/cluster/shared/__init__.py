"""A cluster that sim did not make and that others use too, known only by a context of a kubeconfig."""
