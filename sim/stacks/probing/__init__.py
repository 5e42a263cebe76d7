"""Types for probing a pod network: edges, probe results, test listeners and flows, and the protocol PodNetwork."""
