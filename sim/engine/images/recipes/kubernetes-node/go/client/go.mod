// Takes the place of client-go, with only what kube-router's policy controller calls. The real one brings a client for
// every API of Kubernetes, and takes minutes to compile.
module k8s.io/client-go

go 1.24.12
