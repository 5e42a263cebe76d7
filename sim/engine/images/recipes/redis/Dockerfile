# Redis 7 is in Debian bookworm; trixie has 8.
ARG BASE
FROM ${BASE}
RUN mirror=$(sed -n 's/^deb \([^ ]*\) .*/\1/p' /etc/apt/sources.list) \
 && echo "deb $mirror bookworm main" > /etc/apt/sources.list.d/bookworm.list \
 && apt-get update -q && apt-get install -y -q 'redis-server=5:7.0.15*' 'redis-tools=5:7.0.15*' \
 && rm -rf /var/lib/apt/lists/* /etc/apt/sources.list.d/bookworm.list /etc/redis/redis.conf \
 && install -d -o redis -g redis -m 755 /data && chmod 755 /etc/redis
USER redis
WORKDIR /data
EXPOSE 6379
CMD ["redis-server"]
