# The gateway and the microservices: one image, the deployment's name says which. Layers by how often they change: Python,
# the libraries, our own code; a change of the code alone makes the last ones anew.
ARG BASE
FROM ${BASE} AS python
RUN apt-get update -q && apt-get install -y -q --no-install-recommends python3 \
 && rm -rf /var/lib/apt/lists/* /usr/lib/python3*/lib2to3 /usr/lib/python3*/pydoc_data /usr/lib/python3*/ensurepip

# Wheels are unpacked as they are: no installer is needed for it, and none stays.
FROM python AS libraries
COPY wheels/ /wheels/
RUN target=$(python3 -c 'import site; print(site.getsitepackages()[0])') && mkdir -p "$target" \
 && for wheel in /wheels/*.whl; do python3 -m zipfile -e "$wheel" "$target" || exit 1; done \
 && python3 -m compileall -q --invalidation-mode unchecked-hash "$target" \
 && python3 -c 'import cryptography.fernet, httptools, jwt, minio, msgspec, opentelemetry.exporter.otlp.proto.http.trace_exporter, pika, prometheus_client, pymysql, redis, starlette, uvicorn, uvloop'

FROM python
COPY --from=libraries /usr/local/lib/ /usr/local/lib/
ENV PYTHONUNBUFFERED=1 PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=/srv MALLOC_ARENA_MAX=2
WORKDIR /srv
EXPOSE 8080 8100 9090
CMD ["python3", "-m", "sim.services"]
COPY sim/ /srv/sim/
RUN python3 -m compileall -q --invalidation-mode unchecked-hash /srv
USER nobody
