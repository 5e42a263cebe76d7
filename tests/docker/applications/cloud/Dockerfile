ARG SIM_DEBIAN_IMAGE=debian:trixie-slim
FROM ${SIM_DEBIAN_IMAGE}
RUN apt-get update -q \
 && apt-get install -y -q --no-install-recommends python3-boto3 python3-confluent-kafka \
 && rm -rf /var/lib/apt/lists/*
COPY program.py /srv/
USER 65534
ENTRYPOINT ["python3", "/srv/program.py"]
