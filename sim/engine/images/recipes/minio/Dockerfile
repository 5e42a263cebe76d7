# The binary comes from conda-forge or from this machine's Go toolchain, and is put into the context.
ARG BASE
FROM ${BASE}
COPY minio /usr/local/bin/minio
RUN groupadd -r -g 999 minio && useradd -r -u 999 -g minio -d /data -s /usr/sbin/nologin minio \
 && install -d -o minio -g minio -m 755 /data
USER minio
WORKDIR /data
EXPOSE 9000 9001
CMD ["minio", "server", "/data", "--console-address", ":9001"]
