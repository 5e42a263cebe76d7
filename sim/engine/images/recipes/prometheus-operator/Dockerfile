# The Prometheus Operator (Apache-2.0) with the manifests that install it, and its sidecar, which it starts by its path.
ARG BASE
FROM ${BASE}
COPY operator prometheus-config-reloader /usr/bin/
COPY bundle.yaml /
USER 65534
ENTRYPOINT ["/bin/operator"]
