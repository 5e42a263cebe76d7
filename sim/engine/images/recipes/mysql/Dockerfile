# Oracle's MySQL from Debian unstable, whose Release file may be past its date on a mirror that lags.
ARG BASE
FROM ${BASE}
RUN mirror=$(sed -n 's/^deb \([^ ]*\) .*/\1/p' /etc/apt/sources.list) \
 && echo "deb $mirror sid main" > /etc/apt/sources.list \
 && apt-get -o Acquire::Check-Valid-Until=false update -q \
 && apt-get install -y -q mysql-server-core mysql-client-core \
 && cd /usr/bin && rm -f ibd2sdi innochecksum my_print_defaults myisam* mysql_config_editor mysql_migrate_keyring \
    mysql_secure_installation mysql_tzinfo_to_sql mysqlcheck mysqlimport mysqlpump mysqlshow mysqlslap perror \
 && rm -f /usr/lib/mysql/plugin/telemetry_client.so /usr/lib/mysql/plugin/authentication_*_client.so \
 && rm -rf /var/lib/apt/lists/*
RUN groupadd -r -g 999 mysql && useradd -r -u 999 -g mysql -d /var/lib/mysql -s /usr/sbin/nologin mysql \
 && install -d -o mysql -g mysql -m 750 /var/lib/mysql /var/lib/mysql-files && install -d -o mysql -g mysql -m 755 /run/mysqld
USER mysql
EXPOSE 3306
CMD ["mysqld"]
