# Oracle's MySQL from conda-forge. OpenSSL, the compressors and the C++ runtime are those of the base.
ARG BASE
FROM ${BASE}
ADD prefix.tar /opt/mysql/
# This build's own default is utf8mb3; Oracle's is utf8mb4.
RUN groupadd -r -g 999 mysql && useradd -r -u 999 -g mysql -d /var/lib/mysql -s /usr/sbin/nologin mysql \
 && install -d -o mysql -g mysql -m 750 /var/lib/mysql /var/lib/mysql-files && install -d -o mysql -g mysql -m 755 /run/mysqld \
 && ln -s /opt/mysql/bin/* /usr/bin/ && ln -s /opt/mysql/bin/mysqld /usr/sbin/ \
 && printf '%s\n' '[mysqld]' 'character-set-server=utf8mb4' 'datadir=/var/lib/mysql' 'socket=/run/mysqld/mysqld.sock' \
    '[client]' 'socket=/run/mysqld/mysqld.sock' > /etc/my.cnf
USER mysql
EXPOSE 3306
CMD ["mysqld"]
