ARG SIM_DEBIAN_IMAGE=debian:trixie-slim
FROM ${SIM_DEBIAN_IMAGE}
RUN apt-get update -q \
 && apt-get install -y -q --no-install-recommends php-laravel-framework php8.4-cli php8.4-mysql \
 && rm -rf /var/lib/apt/lists/*
WORKDIR /srv
COPY shop.php .
RUN install -d -m 777 bootstrap/cache config storage && echo '<?php return application_settings();' >config/app.php && chmod -R a+rX .
USER 65534
