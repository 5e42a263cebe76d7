"""Stands in for the kubelet: runs the pods that are bound to a node, and answers logs, exec and top."""
