# Kubernetes' programs and CoreDNS come from conda-forge and are put into the context; they are statically linked.
# etcd is Debian's: conda-forge's ends at 3.4, too old for the API server's consistent reads from its cache.
ARG BASE
FROM ${BASE}
RUN apt-get update -q && apt-get install -y -q --no-install-recommends etcd-server \
 && rm -rf /var/lib/apt/lists/* && install -d -m 1777 /etcd
COPY kube-apiserver kube-controller-manager kube-scheduler coredns /usr/local/bin/
USER nobody
CMD ["kube-apiserver", "--version"]
