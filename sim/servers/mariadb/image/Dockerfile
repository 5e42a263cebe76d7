# The last resort for MySQL: other software of the same origin. Its packages keep the names mysqld, mysql, mysqladmin.
ARG BASE
FROM ${BASE}
RUN groupadd -r -g 999 mysql && useradd -r -u 999 -g mysql -d /var/lib/mysql -s /usr/sbin/nologin mysql \
 && apt-get update -q && apt-get install -y -q mariadb-server-core mariadb-client \
 && rm -rf /var/lib/apt/lists/* \
 && install -d -o mysql -g mysql -m 750 /var/lib/mysql && install -d -o mysql -g mysql -m 755 /run/mysqld
USER mysql
EXPOSE 3306
CMD ["mysqld"]
