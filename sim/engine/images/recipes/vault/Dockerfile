# The binary (Business Source License) comes from conda-forge, and is put into the context.
ARG BASE
FROM ${BASE}
COPY vault /usr/local/bin/vault
RUN groupadd -r -g 999 vault && useradd -r -u 999 -g vault -d /vault -s /usr/sbin/nologin vault \
 && install -d -o vault -g vault -m 700 /vault /vault/file
USER vault
EXPOSE 8200
CMD ["vault", "version"]
