# Lays a local build out like the official redis image: root, an entrypoint that drops it, programs in /usr/local/bin.
# Alpine's variant has BusyBox's tools, which probes and scripts use.
ARG BASE
FROM ${BASE}
USER root
COPY docker-entrypoint.sh redis-server /usr/local/bin/
RUN chmod 755 /usr/local/bin/* \
 && groupmod -o -g 999 redis && usermod -o -u 999 -g 999 redis && chown redis:redis /data \
 && for name in cli benchmark check-aof check-rdb; do ln -s /usr/bin/redis-$name /usr/local/bin/; done \
 && ln -s /usr/bin/redis-server /usr/local/bin/redis-sentinel \
 && for name in $(busybox --list); do command -v "$name" >/dev/null || ln -s /usr/bin/busybox "/usr/bin/$name"; done
VOLUME /data
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["redis-server"]
