# The binary (Apache-2.0) is built by this machine's Go toolchain, and lies where the upstream image has it.
ARG BASE
FROM ${BASE}
COPY kube-state-metrics /kube-state-metrics
USER nobody
EXPOSE 8080 8081
CMD ["/kube-state-metrics"]
