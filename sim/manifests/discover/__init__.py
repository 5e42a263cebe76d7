"""What a set of manifests deploys: workloads, Services, servers with their credentials, and host names in use."""
