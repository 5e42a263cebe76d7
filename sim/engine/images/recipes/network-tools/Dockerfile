# What acts inside a pod's network namespace where the rig itself cannot: packet filter, traffic control, Python.
# mkfs.ext4 is for the disk of a power loss.
ARG BASE
FROM ${BASE}
RUN apt-get update -q && apt-get install -y -q nftables iproute2 e2fsprogs python3-minimal libpython3-stdlib \
 && rm -rf /var/lib/apt/lists/*
ENV PYTHONPATH=/srv PYTHONDONTWRITEBYTECODE=1
WORKDIR /srv
COPY sim/ /srv/sim/
CMD ["nft", "--version"]
