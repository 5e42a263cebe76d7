# What the images of Apache and of Confluent both make of their variables.
fail() { echo "$1" >&2; exit 1; }
require() { [ -n "${!1-}" ] || fail "$1 is required."; }

# KAFKA_SSL_$1_FILENAME names a store among the secrets, and each further argument a file there with a password.
use_store() {
  local file=KAFKA_SSL_$1_FILENAME name
  [ -n "${!file-}" ] || return 0
  export "KAFKA_SSL_$1_LOCATION=/etc/kafka/secrets/${!file}"
  for name in "$@"; do
    file=KAFKA_SSL_${name}_CREDENTIALS
    require "$file"
    export "KAFKA_SSL_${name}_PASSWORD=$(cat "/etc/kafka/secrets/${!file}")"
  done
}

derive_settings() {
  if [ "${KAFKA_PROCESS_ROLES-}" = controller ]; then
    [ -n "${KAFKA_ADVERTISED_LISTENERS-}" ] || unset KAFKA_ADVERTISED_LISTENERS
    if [ -n "${KAFKA_ADVERTISED_LISTENERS-}" ] && [ ! -e /usr/local/lib/kafka/controllers-advertise ]; then
      fail "In this version of the image, a KRaft controller must not have KAFKA_ADVERTISED_LISTENERS."
    fi
  elif [ -z "${KAFKA_LISTENERS-}" ] && [ -n "${KAFKA_ADVERTISED_LISTENERS-}" ]; then
    export KAFKA_LISTENERS="$(sed -E 's#//[^:,]*:#//0.0.0.0:#g' <<< "$KAFKA_ADVERTISED_LISTENERS")"
  fi
  use_store KEYSTORE KEY
  use_store TRUSTSTORE
}

start_broker() {
  [ -z "${KAFKA_JMX_PORT-}" ] || export JMX_PORT=$KAFKA_JMX_PORT
  exec /opt/kafka/bin/kafka-server-start.sh "$1"
}

# Runs a command that formats the log directories. Those of an earlier start stay as they are.
format_with() {
  local output
  output=$("$@" 2>&1) || grep -qi 'already formatted' <<< "$output" || fail "$output"
}
