"""The nodes of sim's own cluster: containers with a real kubelet. Only this package knows that they are ours."""
