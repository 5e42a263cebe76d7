# Runs without root, but in root's group: enough to open a container's log by its name, too little to list the others or to
# read their settings. What health and metrics answer over HTTP comes from its control socket.
ARG BASE
FROM ${BASE}
COPY cgi-bin/ /srv/cgi-bin/
RUN apt-get update -q && apt-get install -y -q syslog-ng-core syslog-ng-mod-redis \
 && rm -rf /var/lib/apt/lists/* && chmod 755 /srv/cgi-bin /srv/cgi-bin/* \
 && useradd -r -u 999 -g 0 -d / -s /usr/sbin/nologin agent \
 && install -d -o 999 -g 0 -m 700 /var/lib/syslog-ng && install -d -m 755 /run/logs
USER agent
EXPOSE 2020
CMD ["syslog-ng", "--version"]
