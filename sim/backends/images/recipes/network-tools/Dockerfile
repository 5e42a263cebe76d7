# What acts inside a pod's network namespace where the rig itself cannot: packet filter, traffic control, Python.
ARG BASE
FROM ${BASE}
RUN apt-get update -q && apt-get install -y -q nftables iproute2 python3-minimal libpython3-stdlib \
 && rm -rf /var/lib/apt/lists/*
ENV PYTHONPATH=/srv PYTHONDONTWRITEBYTECODE=1
WORKDIR /srv
COPY sim/ /srv/sim/
CMD ["nft", "--version"]
