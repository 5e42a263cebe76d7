# A registry on loopback, for the tests of pulls, mirrors and digests.
ARG BASE
FROM ${BASE}
RUN apt-get update -q && apt-get install -y -q docker-registry && rm -rf /var/lib/apt/lists/* \
 && install -d -o docker-registry -g docker-registry /var/lib/docker-registry
COPY config.yml /etc/docker/registry/config.yml
USER docker-registry
EXPOSE 5000
CMD ["docker-registry", "serve", "/etc/docker/registry/config.yml"]
