# Docker Compose, to compare with; it drives the engine whose socket is mounted at /var/run/docker.sock.
ARG BASE
FROM ${BASE}
RUN apt-get update -q && apt-get install -y -q docker-compose && rm -rf /var/lib/apt/lists/*
WORKDIR /project
ENTRYPOINT ["docker-compose"]
