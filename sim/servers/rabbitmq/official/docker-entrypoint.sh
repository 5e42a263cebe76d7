#!/bin/bash
# As in the official image, the broker's programs run as its user. The server itself reads RABBITMQ_DEFAULT_*.
set -eu
if [[ $1 == rabbitmq* && $EUID == 0 ]]; then
  [[ $1 != rabbitmq-server ]] || find /var/lib/rabbitmq ! -user rabbitmq -exec chown rabbitmq {} +
  exec setpriv --reuid=rabbitmq --regid=rabbitmq --init-groups "$0" "$@"
fi

# The official image refuses to start with these, since 3.9.
for name in RABBITMQ_DEFAULT_{USER,PASS}_FILE RABBITMQ_VM_MEMORY_HIGH_WATERMARK \
  RABBITMQ_{,MANAGEMENT_}SSL_{CACERTFILE,CERTFILE,DEPTH,FAIL_IF_NO_PEER_CERT,KEYFILE,VERIFY}; do
  if [[ -n ${!name:-} ]]; then
    echo "error: the image no longer reads $name; use a configuration file" >&2
    exit 1
  fi
done

# The server would write it a moment later. With many servers on few cores, a probe that runs as root gets there first,
# and leaves a file that the server cannot read.
if [[ $1 == rabbitmq-server && ! -e ${HOME:-}/.erlang.cookie && -w ${HOME:-} ]]; then
  (umask 277 && od -An -N16 -tx1 /dev/urandom | tr -d ' \n' >"$HOME/.erlang.cookie")
fi

if [[ -z ${RABBITMQ_USE_LONGNAME:-} && $(hostname) != "$(hostname -s)" ]]; then
  export RABBITMQ_USE_LONGNAME=true
fi
exec "$@"
