# Gatekeeper (Apache-2.0), where the upstream image has it, with the manifests that install it.
ARG BASE
FROM ${BASE}
COPY manager gatekeeper.yaml /
USER 65532:65532
ENTRYPOINT ["/manager"]
