ARG BASE
FROM ${BASE}
RUN apt-get update -q && apt-get install -y -q prometheus-node-exporter \
 && ln -s prometheus-node-exporter /usr/bin/node_exporter \
 && rm -rf /var/lib/apt/lists/*
USER prometheus
EXPOSE 9100
CMD ["node_exporter"]
