# Redis from conda-forge. OpenSSL is that of the base.
ARG BASE
FROM ${BASE}
ADD prefix.tar /opt/redis/
RUN groupadd -r -g 999 redis && useradd -r -u 999 -g redis -d /data -s /usr/sbin/nologin redis \
 && install -d -o redis -g redis -m 755 /data /etc/redis && ln -s /opt/redis/bin/* /usr/bin/
USER redis
WORKDIR /data
EXPOSE 6379
CMD ["redis-server"]
