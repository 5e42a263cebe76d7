ARG BASE
FROM ${BASE}
RUN apt-get update -q && apt-get install -y -q pebble \
 && rm -rf /var/lib/apt/lists/*
USER nobody
EXPOSE 14000 15000
CMD ["pebble", "-version"]
