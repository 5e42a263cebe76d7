# The External Secrets Operator (Apache-2.0) with the providers fake and kubernetes, and the definitions of its kinds.
ARG BASE
FROM ${BASE}
COPY external-secrets bundle.yaml /
USER 65534:65534
ENTRYPOINT ["/external-secrets"]
