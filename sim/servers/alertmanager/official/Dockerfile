# The Prometheus Operator, like most manifests, gives only arguments.
ARG BASE
FROM ${BASE}
USER root
RUN chown nobody:nogroup /alertmanager
USER nobody
ENTRYPOINT ["/bin/alertmanager"]
CMD ["--config.file=/etc/alertmanager/alertmanager.yml", "--storage.path=/alertmanager"]
