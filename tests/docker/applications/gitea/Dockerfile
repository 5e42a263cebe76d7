ARG SIM_DEBIAN_IMAGE=debian:trixie-slim
FROM ${SIM_DEBIAN_IMAGE}
RUN apt-get update -q \
 && apt-get install -y -q --no-install-recommends git \
 && rm -rf /var/lib/apt/lists/* \
 && useradd --uid 1000 --create-home git
COPY program/bin/gitea /usr/local/bin/gitea
RUN chmod a+rx /usr/local/bin/gitea
USER 1000
ENV GITEA_WORK_DIR=/data USER=git
