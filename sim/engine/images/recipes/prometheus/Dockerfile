ARG BASE
FROM ${BASE}
RUN apt-get update -q && apt-get install -y -q prometheus \
 && rm -rf /var/lib/apt/lists/* /usr/bin/promtool /usr/share/javascript /usr/share/fonts /etc/prometheus/* \
 && install -d -o prometheus -g prometheus -m 755 /prometheus
USER prometheus
WORKDIR /prometheus
EXPOSE 9090
CMD ["prometheus"]
