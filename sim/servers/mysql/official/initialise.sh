#!/bin/bash
# Usage: initialise.sh FOLDER [FLAG…]. Makes a data directory with time zones and a local root without password.
set -eo pipefail
data=$1
shift
flags=("$@" --datadir="$data" --loose-innodb-redo-log-capacity=8388608 --skip-log-bin)
if mysqld --version | grep -q MariaDB; then
  mariadb-install-db --datadir="$data" --auth-root-authentication-method=normal --skip-test-db --force
  echo "DELETE FROM mysql.global_priv WHERE User='root' AND Host<>'localhost';" | mariadbd --bootstrap --datadir="$data"
else
  statements=$(mktemp)
  if command -v mysql_tzinfo_to_sql >/dev/null; then
    { echo 'USE mysql;' && mysql_tzinfo_to_sql /usr/share/zoneinfo 2>/dev/null; } >"$statements"
  fi
  mysqld "${flags[@]}" --default-time-zone=SYSTEM --initialize-insecure --init-file="$statements"
  rm "$statements"
fi
# Each server writes its own identity; the other files are empty, and quicker to make than to copy.
cd "$data" && rm -f auto.cnf ./#*.dblwr ./#innodb_redo/*_tmp
