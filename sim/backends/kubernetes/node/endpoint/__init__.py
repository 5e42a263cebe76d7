"""What the API server asks of a kubelet and of metrics-server: logs, exec, attach, port-forward and metrics."""
