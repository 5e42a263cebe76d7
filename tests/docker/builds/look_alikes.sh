#!/bin/sh
# Runs in a container of one of sim's builds, and makes the file system of the look-alike named in $1:
# in place, or in /out for one that has little of Debian.
set -eu
[ $$ = 1 ] || { echo "This changes the system that it runs in: only for a container of its own." >&2; exit 2; }

without() {
    for name in "$@"; do rm -f /usr/bin/$name /usr/sbin/$name; done
}

# An empty system that has these programs and their libraries.
only() {
    mkdir -p /out/bin /out/etc /out/usr/bin /out/usr/local/bin /out/root
    install -d -m 1777 /out/tmp
    printf '%s\n' root:x:0:0::/root:/bin/sh nobody:x:65534:65534::/:/bin/false > /out/etc/passwd
    printf '%s\n' root:x:0: nogroup:x:65534: > /out/etc/group
    for program in "$@"; do
        for file in "$program" $(ldd "$program" 2> /dev/null | grep -o '/[^ ]*' || true); do
            install -D "$file" "/out$(realpath --no-symlinks "$file")"
        done
    done
}

with_busybox() {
    cp /usr/bin/busybox /out/bin/
    for name in $(busybox --list); do [ -e "/out/bin/$name" ] || ln -s busybox "/out/bin/$name"; done
}

prometheus_style() {
    only "/usr/bin/$1"
    mv "/out/usr/bin/$1" /out/bin/
    with_busybox
    [ ! -d /usr/share/prometheus ] || cp -a --parents /usr/share/prometheus /out  # Debian's builds embed no templates
    [ -z "${2:-}" ] || install -d -o 65534 -g 65534 "/out$2" "/out/etc$2"
}

case $1 in
debian)
    mirror=$(sed -n 's/^deb \([^ ]*\) .*/\1/p' /etc/apt/sources.list)
    dpkg --purge busybox-static
    rm -rf /etc/apt/sources.list /etc/apt/apt.conf.d/99sim /etc/dpkg/dpkg.cfg.d/99sim /run/sim
    printf '%s\n' 'Types: deb' "URIs: $mirror" 'Suites: trixie' 'Components: main' \
        > /etc/apt/sources.list.d/debian.sources
    ;;
mysql)  # Oracle Linux, slim
    without busybox 'apt*' 'dpkg*' 'perl*' hostname which diff cmp mysqlbinlog mysqlcheck
    rm /opt/mysql/bin/mysqlbinlog
    ;;
rabbitmq)  # Ubuntu. Its entrypoint writes no Erlang cookie.
    without busybox
    sed -i '/erlang\.cookie && /,/^fi$/d' /usr/local/bin/docker-entrypoint.sh
    if grep -q erlang.cookie /usr/local/bin/docker-entrypoint.sh; then exit 1; fi
    ;;
redis)  # Alpine
    only /usr/bin/redis-server /usr/bin/redis-cli /usr/bin/redis-benchmark /usr/bin/setpriv /usr/local/bin/*
    with_busybox
    rm -f /out/bin/setpriv
    # Debian's BusyBox would run its own setpriv, which cannot change the user.
    sed -i 's#setpriv#/usr/bin/setpriv#' /out/usr/local/bin/docker-entrypoint.sh
    echo redis:x:999:1000::/home/redis:/bin/false >> /out/etc/passwd
    echo redis:x:1000: >> /out/etc/group
    install -d -o 999 -g 1000 /out/data
    ;;
minio)  # UBI micro: bash and coreutils, but no grep, sed, awk, find or tar
    only /usr/bin/bash /usr/bin/minio /usr/bin/mc /usr/bin/docker-entrypoint.sh $(dpkg -L coreutils | grep '^/usr/bin/.')
    rmdir /out/bin && ln -s usr/bin /out/bin && ln -s bash /out/usr/bin/sh
    ;;
prometheus) prometheus_style prometheus /prometheus ;;
alertmanager) prometheus_style alertmanager /alertmanager ;;
node-exporter) prometheus_style node_exporter ;;
mysqld-exporter) prometheus_style mysqld_exporter ;;
traefik)  # Alpine
    only /usr/local/bin/traefik /usr/bin/env  # conda-forge's build needs the loader, which ldd does not list for it
    with_busybox
    printf '%s\n' '#!/bin/sh' 'case $1 in -* | version | healthcheck) set -- traefik "$@" ;; esac' 'exec "$@"' \
        > /out/entrypoint.sh
    chmod 755 /out/entrypoint.sh
    ;;
fail2ban)  # Alpine with bash, Python and iptables. Its entrypoint would link the configuration from /data.
    without 'apt*' 'dpkg*' 'perl*'
    rm -rf /etc/fail2ban/jail.d
    printf '%s\n' '#!/bin/bash' 'exec "$@"' > /entrypoint.sh
    chmod 755 /entrypoint.sh
    ;;
esac
