# The Prometheus Operator, like most manifests, gives only arguments.
ARG BASE
FROM ${BASE}
USER root
RUN chown nobody:nogroup /prometheus
USER nobody
ENTRYPOINT ["/bin/prometheus"]
CMD ["--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"]
