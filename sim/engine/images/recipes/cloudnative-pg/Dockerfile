# CloudNativePG (Apache-2.0) with the manifests that install it. It looks for its own program by processor in /operator.
ARG BASE
FROM ${BASE}
COPY manager cnpg-*.yaml /
RUN mkdir /operator && ln -s /manager "/operator/manager_$(dpkg --print-architecture)"
USER 65532:65532
ENTRYPOINT ["/manager"]
