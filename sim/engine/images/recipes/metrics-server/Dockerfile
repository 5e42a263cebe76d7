# No package has metrics-server, so it is built from the module that go/go.mod pins. It is statically linked.
ARG BASE
FROM ${BASE}
COPY metrics-server /usr/local/bin/
USER nobody
CMD ["metrics-server", "--version"]
