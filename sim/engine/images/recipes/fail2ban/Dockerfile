ARG BASE
FROM ${BASE}
RUN apt-get update -q && apt-get install -y -q fail2ban iptables \
 && rm -rf /var/lib/apt/lists/*
CMD ["fail2ban-server", "-V"]
