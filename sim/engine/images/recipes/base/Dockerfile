# The common ground of the local builds: Debian trixie without documentation, set to the package mirror this machine uses, or else
# to the one the image came with.
ARG BASE
FROM ${BASE}
ARG MIRROR
COPY etc/ /etc/
RUN own=$(cat /etc/apt/sources.list.d/*.sources 2>/dev/null | sed -n 's/^URIs: *\([^ ]*\).*/\1/p' | head -n 1) \
 && mirror="${MIRROR:-$own}" && test -n "$mirror" && rm -f /etc/apt/sources.list.d/* \
 && echo "deb $mirror trixie main" > /etc/apt/sources.list \
 && printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d && chmod 755 /usr/sbin/policy-rc.d \
 && apt-get update -q && apt-get install -y -q --no-install-recommends busybox-static \
 && rm -rf /var/lib/apt/lists/* && install -d -m 755 /run/sim
