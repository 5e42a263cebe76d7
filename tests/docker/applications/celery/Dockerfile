ARG SIM_DEBIAN_IMAGE=debian:trixie-slim
FROM ${SIM_DEBIAN_IMAGE}
RUN apt-get update -q \
 && apt-get install -y -q --no-install-recommends gunicorn python3-celery python3-flask python3-redis \
 && rm -rf /var/lib/apt/lists/*
WORKDIR /srv
COPY tasks.py .
RUN chmod a+r tasks.py
USER 65534
