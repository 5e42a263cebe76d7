# PHP-FPM, nginx and the queue's consumer. The container ends when one of them does, and on SIGTERM.
trap 'kill $(jobs -p); wait; exit 0' TERM INT
php-fpm8.4 --nodaemonize --force-stderr --fpm-config docker/php-fpm.conf &
nginx -e stderr -c "$PWD/docker/nginx.conf" &
php artisan products:consume &
wait -n
exit 1
