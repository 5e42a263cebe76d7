#!/bin/bash
# As in the official image, each MARIADB_* variable wins over its MYSQL_* twin, and init scripts see both.
set -eo pipefail
for name in ROOT_PASSWORD ROOT_HOST DATABASE USER PASSWORD RANDOM_ROOT_PASSWORD; do
  own=MARIADB_$name twin=MYSQL_$name
  for file in "${twin}_FILE" "${own}_FILE"; do
    [[ -z ${!file} ]] || printf -v "${file%_FILE}" %s "$(<"${!file}")"
    unset "$file"
  done
  value=${!own:-${!twin}}
  export "$own=$value" "$twin=$value"
done
export MYSQL_ALLOW_EMPTY_PASSWORD=${MARIADB_ALLOW_EMPTY_ROOT_PASSWORD:-$MYSQL_ALLOW_EMPTY_PASSWORD}
[[ $1 != mariadbd ]] || set -- mysqld "${@:2}"
exec mysql-docker-entrypoint.sh "$@"
