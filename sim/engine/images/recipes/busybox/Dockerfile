# BusyBox alone, like the official image. Debian's nc applet lacks -z, with which init containers wait for a port, so
# OpenBSD's takes its place.
ARG BASE
FROM ${BASE} AS packages
RUN apt-get update -q && apt-get install -y -q busybox netcat-openbsd \
 && mkdir -p /tree/bin /tree/etc /tree/home /tree/root /tree/usr/bin /tree/var/www && install -d -m 1777 /tree/tmp \
 && cp /usr/bin/busybox /tree/bin/ && cp /usr/bin/nc.openbsd /tree/bin/nc \
 && cp -L --parents $(ldd /tree/bin/* | grep -o '/lib[^ ]*' | sort -u) /tree \
 && for name in $(busybox --list); do [ -e "/tree/bin/$name" ] || ln -s busybox "/tree/bin/$name"; done \
 && ln -s /bin/env /tree/usr/bin/env \
 && printf '%s\n' root:x:0:0:root:/root:/bin/sh www-data:x:33:33::/var/www:/bin/false nobody:x:65534:65534::/home:/bin/false > /tree/etc/passwd \
 && printf '%s\n' root:x:0: www-data:x:33: nogroup:x:65534: > /tree/etc/group

FROM scratch
COPY --from=packages /tree/ /
CMD ["sh"]
