# Lays a local build out like the official mariadb image: MySQL's layout, with MariaDB's variables and health check.
ARG BASE
FROM ${BASE}
USER root
COPY mysql-my.cnf /etc/my.cnf
COPY mysql-initialise.sh /usr/local/bin/initialise.sh
COPY mysql-docker-entrypoint.sh docker-entrypoint.sh healthcheck.sh /usr/local/bin/
RUN chmod 755 /usr/local/bin/*.sh && rm -rf /etc/mysql \
 && mkdir -p /etc/mysql/conf.d /etc/mysql/mariadb.conf.d /docker-entrypoint-initdb.d \
 && sed -i '/^secure-file-priv/d; /^# Not in the official/d; $a !includedir /etc/mysql/mariadb.conf.d/' /etc/my.cnf \
 && for names in mysqld:mariadbd mysql:mariadb mysqladmin:mariadb-admin mysqldump:mariadb-dump; do \
      command -v "${names%:*}" >/dev/null || ln -s "$(command -v "${names#*:}")" "/usr/local/bin/${names%:*}"; done \
 && install -d -o mysql -g mysql -m 1777 /var/lib/mysql /run/mysqld \
 && install -d -o mysql -g mysql -m 750 /usr/share/mysql-initialised \
 && setpriv --reuid=mysql --regid=mysql --init-groups initialise.sh /usr/share/mysql-initialised \
 && chmod -R a+rX /usr/share/mysql-initialised
# From 11.0 on the official image has no program named mysql*. The scripts that are shared with MySQL use the new names.
ARG MYSQL_NAMES
RUN [ "$MYSQL_NAMES" = yes ] || { cd /usr/local/bin \
 && sed -i -E 's/\bmysqld\b/mariadbd/g; s/ mysql --protocol/ mariadb --protocol/' \
      mysql-docker-entrypoint.sh initialise.sh \
 && sed -i '/set -- mysqld/d' docker-entrypoint.sh \
 && find /usr/bin /usr/sbin /usr/local/bin -name 'mysql*' ! -name '*.sh' -delete; }
ARG IGNORED_FLAG
ENV SIM_IGNORED_FLAG=${IGNORED_FLAG}
EXPOSE 3306
VOLUME /var/lib/mysql
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["mariadbd"]
