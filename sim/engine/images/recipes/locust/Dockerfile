ARG BASE
FROM ${BASE}
RUN apt-get update -q && apt-get install -y -q --no-install-recommends python3-locust && rm -rf /var/lib/apt/lists/*
# Debian's build has no version, and a leader turns away a worker that does not name one.
RUN dpkg-query -W -f="version = '\${source:Upstream-Version}'\n" python3-locust > /usr/lib/python3/dist-packages/locust/_version.py
USER 1000
ENTRYPOINT ["locust"]
