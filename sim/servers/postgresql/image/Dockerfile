# Debian's PostgreSQL, without the cluster that its package would create. The official image has the same paths and user.
ARG BASE
FROM ${BASE}
RUN groupadd -r -g 999 postgres && useradd -r -u 999 -g postgres -d /var/lib/postgresql -s /bin/bash postgres \
 && mkdir -p /etc/postgresql-common && echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.conf \
 && apt-get update -q && apt-get install -y -q -o Dpkg::Options::=--force-confold libnss-wrapper locales postgresql-17 \
 && localedef -i en_US -f UTF-8 en_US.UTF-8 && rm -rf /var/lib/apt/lists/*
ENV PATH=${PATH}:/usr/lib/postgresql/17/bin LANG=en_US.utf8 PG_MAJOR=17
USER postgres
EXPOSE 5432
CMD ["postgres"]
