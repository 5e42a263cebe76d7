# Lays a local build out like minio/minio: root, the client beside the server, and arguments that need not name it.
ARG BASE
ARG CLIENT
FROM ${CLIENT} AS client
FROM ${BASE}
USER root
COPY --from=client /usr/bin/mc /usr/bin/mc
COPY docker-entrypoint.sh /usr/bin/
RUN chmod 755 /usr/bin/docker-entrypoint.sh && ln -s /usr/local/bin/minio /usr/bin/ && chmod 777 /data
ENV MC_CONFIG_DIR=/tmp/.mc
WORKDIR /
VOLUME /data
ENTRYPOINT ["/usr/bin/docker-entrypoint.sh"]
CMD ["minio"]
