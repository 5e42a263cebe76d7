"""The documented platform on a cluster: applied from the rendered overlay, and tested like any other stack."""
