# Debian's PostgreSQL as CloudNativePG expects it: user 26, no entrypoint, and two extensions of its standard image.
ARG BASE
FROM ${BASE}
RUN groupadd -r postgres && useradd -r -u 26 -g postgres -d /var/lib/postgresql -s /bin/bash postgres \
 && mkdir -p /etc/postgresql-common && echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.conf \
 && apt-get update -q \
 && apt-get install -y -q -o Dpkg::Options::=--force-confold locales postgresql-17 postgresql-17-pgaudit postgresql-17-pgvector \
 && localedef -i en_US -f UTF-8 en_US.UTF-8 && rm -rf /var/lib/apt/lists/*
ENV PATH=${PATH}:/usr/lib/postgresql/17/bin
USER 26
