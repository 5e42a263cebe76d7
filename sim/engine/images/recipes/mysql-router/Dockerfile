# Oracle's MySQL Router from Debian unstable, whose Release file may be past its date on a mirror that lags.
ARG BASE
FROM ${BASE}
RUN mirror=$(sed -n 's/^deb \([^ ]*\) .*/\1/p' /etc/apt/sources.list) \
 && echo "deb $mirror sid main" > /etc/apt/sources.list \
 && apt-get -o Acquire::Check-Valid-Until=false update -q \
 && apt-get install -y -q mysql-router \
 && rm -rf /var/lib/apt/lists/*
USER 999:999
CMD ["mysqlrouter", "--version"]
