ARG BASE
FROM ${BASE}
RUN apt-get update -q && apt-get install -y -q prometheus-alertmanager \
 && ln -s prometheus-alertmanager /usr/bin/alertmanager \
 && rm -rf /var/lib/apt/lists/* /usr/bin/amtool \
 && install -d -o prometheus -g prometheus -m 755 /alertmanager /etc/alertmanager
USER prometheus
WORKDIR /alertmanager
EXPOSE 9093 9094
CMD ["alertmanager"]
