ARG SIM_DEBIAN_IMAGE=debian:trixie-slim
FROM ${SIM_DEBIAN_IMAGE}
RUN apt-get update -q \
 && apt-get install -y -q --no-install-recommends apache2 libapache2-mod-php php-mysql wordpress \
 && rm -rf /var/lib/apt/lists/*
COPY site.conf /etc/apache2/sites-enabled/000-default.conf
COPY config.php /etc/wordpress/config-default.php
RUN chmod a+r /etc/wordpress/config-default.php
STOPSIGNAL SIGWINCH
CMD ["sh", "-c", ". /etc/apache2/envvars && mkdir -p $APACHE_RUN_DIR && rm -f $APACHE_PID_FILE && exec apache2 -DFOREGROUND"]
