ARG BASE
FROM ${BASE}
RUN apt-get update -q && apt-get install -y -q python3-minimal python3-aiosmtpd \
 && rm -rf /var/lib/apt/lists/*
COPY sink.py /srv/sink.py
COPY kubernetes_api.py kubernetes_objects.py memory.py messages.py pod_state.py restarts.py /srv/sim/services/alert_sink/
RUN python3 -m compileall -q /srv
USER nobody
EXPOSE 1025 8080
CMD ["python3", "/srv/sink.py"]
