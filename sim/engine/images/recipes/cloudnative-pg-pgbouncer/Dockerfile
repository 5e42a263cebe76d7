# Debian's PgBouncer, with the path and the user that CloudNativePG's Pooler expects.
ARG BASE
FROM ${BASE}
RUN groupadd -r -g 996 pgbouncer && useradd -r -u 998 -g pgbouncer pgbouncer \
 && apt-get update -q && apt-get install -y -q pgbouncer && rm -rf /var/lib/apt/lists/* \
 && ln -s /usr/sbin/pgbouncer /usr/bin/pgbouncer
USER 998
