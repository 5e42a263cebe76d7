"""What is watched and measured on the running workloads: requests, test writes, pod changes, servers, connections."""
