ARG SIM_DEBIAN_IMAGE=debian:trixie-slim
FROM ${SIM_DEBIAN_IMAGE}
RUN apt-get update -q \
 && apt-get install -y -q --no-install-recommends nodejs node-pg postgresql-client python3-pika python3-pymysql python3-redis \
 && rm -rf /var/lib/apt/lists/*
USER 65534
