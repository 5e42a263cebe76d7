ARG BASE
FROM ${BASE}
RUN apt-get update -q && apt-get install -y -q prometheus-mysqld-exporter \
 && ln -s prometheus-mysqld-exporter /usr/bin/mysqld_exporter \
 && rm -rf /var/lib/apt/lists/*
USER prometheus
EXPOSE 9104
CMD ["mysqld_exporter"]
