# MinIO's client from conda-forge, laid out like minio/mc: the program is the entrypoint, and there is a shell.
ARG BASE
FROM ${BASE}
COPY mc /usr/bin/mc
ENTRYPOINT ["mc"]
CMD []
