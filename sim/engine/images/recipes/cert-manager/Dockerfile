# cert-manager (Apache-2.0) with its Helm chart. Its four images share one program, and differ in a variable.
ARG BASE
FROM ${BASE}
COPY cert-manager-programs cert-manager /
ARG COMPONENT
ENV SIM_COMPONENT=${COMPONENT}
USER 65532:65532
ENTRYPOINT ["/cert-manager-programs"]
