#!/bin/sh
# As in the official image: options or a configuration file alone start the server, which runs as its own user.
set -e
case "$1" in -* | *.conf) set -- redis-server "$@" ;; esac
if [ "$1" = redis-server ] && [ "$(id -u)" = 0 ]; then
  find . ! -user redis -exec chown redis {} +
  set -- setpriv --reuid=redis --regid=redis --init-groups "$@"
fi
exec "$@"
