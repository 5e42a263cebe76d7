# Laravel, PHP-FPM, nginx and php-amqplib as Debian packages them, so that the build needs no Composer.
# sim sets this argument to its own Debian image, which it can make without a container registry.
ARG SIM_DEBIAN_IMAGE=debian:trixie-slim
FROM ${SIM_DEBIAN_IMAGE}
RUN apt-get update -q \
 && apt-get install -y -q --no-install-recommends nginx php-amqplib php-laravel-framework \
    php8.4-cli php8.4-curl php8.4-fpm php8.4-mysql php8.4-redis \
 && rm -rf /var/lib/apt/lists/*

WORKDIR /srv/app
COPY . .
RUN chmod -R a+rX . && install -d -o www-data -g www-data bootstrap/cache storage
# www-data, by number: Kubernetes can then tell that it is not root.
USER 33
EXPOSE 8000
CMD ["bash", "docker/start.sh"]
