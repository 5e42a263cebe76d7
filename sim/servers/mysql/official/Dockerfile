# Lays a local build out like the official mysql image: root, an entrypoint that sets a new database up, conf.d.
ARG BASE
FROM ${BASE}
USER root
COPY my.cnf /etc/my.cnf
COPY docker-entrypoint.sh initialise.sh /usr/local/bin/
RUN chmod 755 /usr/local/bin/*.sh && rm -rf /etc/mysql && mkdir -p /etc/mysql/conf.d /docker-entrypoint-initdb.d \
 && install -d -o mysql -g mysql -m 1777 /var/lib/mysql /run/mysqld \
 && install -d -o mysql -g mysql -m 750 /var/lib/mysql-files /usr/share/mysql-initialised \
 && setpriv --reuid=mysql --regid=mysql --init-groups initialise.sh /usr/share/mysql-initialised \
 && chmod -R a+rX /usr/share/mysql-initialised
ARG IGNORED_FLAG
ENV SIM_IGNORED_FLAG=${IGNORED_FLAG}
EXPOSE 3306 33060
VOLUME /var/lib/mysql
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["mysqld"]
