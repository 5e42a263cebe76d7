# The binary (Apache-2.0) is built by this machine's Go toolchain, and lies where the upstream image has it.
# Its module has only a placeholder for the web page: sim trace and sim dashboard show the traces.
ARG BASE
FROM ${BASE}
COPY jaeger /cmd/jaeger/jaeger-linux
USER nobody
EXPOSE 4318 16686
CMD ["/cmd/jaeger/jaeger-linux"]
