#!/bin/bash
# Does what the official image documents: on an empty data directory it runs initdb with the POSTGRES_* variables,
# runs /docker-entrypoint-initdb.d on a server without network, and then starts the real server.
# Init scripts call docker_process_sql.
set -eo pipefail
shopt -s nullglob

fail() { echo "Error: $*" >&2 && exit 1; }
docker_process_sql() {
  PGHOST='' PGHOSTADDR='' psql -X -v ON_ERROR_STOP=1 --no-password --username "$POSTGRES_USER" --dbname "$POSTGRES_DB" "$@"
}

read_variables() {
  local name file
  for name in POSTGRES_{PASSWORD,USER,DB,INITDB_ARGS}; do
    file=${name}_FILE
    [[ -z ${!name} || -z ${!file} ]] || fail "both $name and $file are set, and only one may be"
    [[ -z ${!file} ]] || printf -v "$name" %s "$(<"${!file}")"
    export "$name=${!name}"
    unset "$file"
  done
  POSTGRES_USER=${POSTGRES_USER:-postgres}
  POSTGRES_DB=${POSTGRES_DB:-$POSTGRES_USER}
}

make_data_directory() {
  local wrapper=()
  # initdb wants a name for its user, and a securityContext may run it under any number.
  if ! id -un &>/dev/null; then
    local accounts
    accounts=$(mktemp -d)
    echo "postgres:x:$(id -u):$(id -g)::$PGDATA:/bin/false" >"$accounts/passwd"
    echo "postgres:x:$(id -g):" >"$accounts/group"
    wrapper=(env LD_PRELOAD=libnss_wrapper.so NSS_WRAPPER_PASSWD="$accounts/passwd" NSS_WRAPPER_GROUP="$accounts/group")
  fi
  eval '"${wrapper[@]}" initdb --username="$POSTGRES_USER" --pwfile=<(printf "%s\n" "${POSTGRES_PASSWORD:-unused}")' \
    '${POSTGRES_INITDB_WALDIR:+--waldir="$POSTGRES_INITDB_WALDIR"}' "$POSTGRES_INITDB_ARGS"
  echo "host all all all ${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256}" >>"$PGDATA/pg_hba.conf"
}

run_init_scripts() {
  local script
  for script in /docker-entrypoint-initdb.d/*; do
    echo "$0: $script"
    case $script in
      *.sh) if [[ -x $script ]]; then "$script"; else source "$script"; fi ;;
      *.sql) docker_process_sql -f "$script" ;;
      *.sql.gz) gzip -dc "$script" | docker_process_sql ;;
      *.sql.xz) busybox xzcat "$script" | docker_process_sql ;;
      *) echo "$0: ignoring $script" ;;
    esac
  done
}

# A new database in the version's own directory would hide one that an earlier version has left beside it.
# NAMED_MAJOR is the version in the manifest's tag, which need not be this build's.
refuse_earlier_data() {
  local home=/var/lib/postgresql marker
  local advice="use the image of that version, or mount the volume at $home and run pg_upgrade"
  [[ $PGDATA == "$home/$NAMED_MAJOR/docker" ]] || return 0
  for marker in "$home"/{.,data,*/docker}/PG_VERSION; do
    [[ ! -s $marker ]] || fail "$(dirname "$marker") has the data of PostgreSQL $(<"$marker"): $advice"
  done
  if ((NAMED_MAJOR >= 18)) && mountpoint -q "$home/data"; then
    fail "the volume at $home/data is not used, and may be meant for an earlier version: $advice"
  fi
}

set_up() {
  [[ -n $POSTGRES_PASSWORD || $POSTGRES_HOST_AUTH_METHOD == trust ]] ||
    fail "Database is uninitialized and superuser password is not specified: set POSTGRES_PASSWORD"
  refuse_earlier_data
  make_data_directory
  local options
  options=$(printf '%q ' "${@:2}" -c listen_addresses= -p "${PGPORT:-5432}")
  (
    export PGPASSWORD=${PGPASSWORD:-$POSTGRES_PASSWORD} PGUSER=${PGUSER:-$POSTGRES_USER}
    pg_ctl --wait --options "$options" start
    docker_process_sql --dbname postgres --set name="$POSTGRES_DB" <<'SQL'
SELECT format('CREATE DATABASE %I', :'name') WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = :'name') \gexec
SQL
    run_init_scripts
    pg_ctl --wait --mode fast stop
  )
  echo "PostgreSQL init process complete; ready for start up."
}

[[ $1 != -* ]] || set -- postgres "$@"
[[ $1 == postgres && ! " $* " =~ \ (-\?|--help|--describe-config|-V|--version)\  ]] || exec "$@"

read_variables
mkdir -p "$PGDATA" ${POSTGRES_INITDB_WALDIR:+"$POSTGRES_INITDB_WALDIR"}
chmod 700 "$PGDATA" || true # another user's directory: initdb then says what is wrong
mkdir -p /run/postgresql || true # for the socket; with a read-only root filesystem, charts mount an emptyDir above it
if ((EUID == 0)); then
  find "$PGDATA" /run/postgresql ${POSTGRES_INITDB_WALDIR:+"$POSTGRES_INITDB_WALDIR"} ! -user postgres -exec chown postgres {} +
  HOME=/var/lib/postgresql exec setpriv --reuid=postgres --regid=postgres --init-groups "$0" "$@"
fi
[[ -s $PGDATA/PG_VERSION ]] || set_up "$@"
unset "${!POSTGRES_@}" # as the official image does, so the server's process does not show them
exec "$@"
