# A node of `sim cluster up`. The runtime and the network plug-ins are Debian's; the kubelet, kube-proxy and CoreDNS come
# from conda-forge; node-daemon is built from go/.
ARG BASE
FROM ${BASE}
RUN apt-get update -q && apt-get install -y -q --no-install-recommends \
      containerd crun containernetworking-plugins conntrack iproute2 ipset iptables jq mount nftables socat tini \
 && rm -rf /var/lib/apt/lists/*
COPY kubelet kube-proxy coredns node-daemon /usr/local/bin/
COPY containerd.toml /etc/containerd/config.toml
COPY boot guarded-runtime /usr/local/bin/
COPY iptables-restore /usr/local/lib/policies/
RUN chmod 755 /usr/local/bin/boot /usr/local/bin/guarded-runtime /usr/local/lib/policies/iptables-restore
CMD ["tini", "--", "boot"]
