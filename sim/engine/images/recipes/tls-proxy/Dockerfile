# Terminates TLS beside a supplied server that cannot listen both with and without it.
ARG BASE
FROM ${BASE}
RUN apt-get update -q && apt-get install -y -q --no-install-recommends socat && rm -rf /var/lib/apt/lists/*
CMD ["socat", "-V"]
