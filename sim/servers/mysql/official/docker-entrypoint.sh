#!/bin/bash
# Does what the official image documents: on an empty data directory it starts a server without network, creates what
# the MYSQL_* variables ask for, runs /docker-entrypoint-initdb.d, and then starts the real server.
# The functions whose names begin with mysql_ or docker_ are those that init scripts call.
set -eo pipefail
shopt -s nullglob
PREPARED=/usr/share/mysql-initialised
ROOMY_BYTES=$((512 * 1024 * 1024))

mysql_note() { echo "$(date --rfc-3339=seconds) [Note] [Entrypoint]: $*"; }
mysql_warn() { echo "$(date --rfc-3339=seconds) [Warn] [Entrypoint]: $*" >&2; }
mysql_error() { echo "$(date --rfc-3339=seconds) [ERROR] [Entrypoint]: $*" >&2 && exit 1; }
docker_process_sql() {
  MYSQL_PWD=$root_password mysql --protocol=socket --socket="$SOCKET" --host=localhost --user=root --comments \
    ${schema:+--database="$schema"} "$@"
}

quoted() { local text=${1//\\/\\\\} && printf "'%s'" "${text//\'/\'\'}"; }
setting() { awk -v name="$1" 'index($0, name " ") == 1 { sub(/^[^ ]+ +/, ""); print; exit }' <<<"$settings"; }

read_variables() {
  local name file
  for name in MYSQL_{ROOT_HOST,DATABASE,USER,PASSWORD,ROOT_PASSWORD}; do
    file=${name}_FILE
    [[ -z ${!name} || -z ${!file} ]] || mysql_error "Both $name and $file are set, and only one may be"
    [[ -z ${!file} ]] || printf -v "$name" %s "$(<"${!file}")"
    export "$name=${!name}"
    unset "$file"
  done
  MYSQL_ROOT_HOST=${MYSQL_ROOT_HOST:-%}
}

check_variables() {
  [[ -n $MYSQL_ROOT_PASSWORD$MYSQL_ALLOW_EMPTY_PASSWORD$MYSQL_RANDOM_ROOT_PASSWORD ]] ||
    mysql_error "Database is uninitialized: set MYSQL_ROOT_PASSWORD, MYSQL_ALLOW_EMPTY_PASSWORD or MYSQL_RANDOM_ROOT_PASSWORD"
  [[ $MYSQL_USER != root ]] || mysql_error 'MYSQL_USER="root": that variable is for another user; set MYSQL_ROOT_PASSWORD'
  [[ ${MYSQL_USER:+set} == "${MYSQL_PASSWORD:+set}" ]] || mysql_warn "No user is created: it takes both MYSQL_USER and MYSQL_PASSWORD"
}

make_data_directory() {
  local entry
  for entry in "$DATADIR"/*; do
    [[ ${entry##*/} == lost+found ]] || mysql_error "--initialize specified but the data directory has files in it: $entry"
  done
  # A copy takes a tenth of the time, but these settings are fixed when a directory is made.
  if [[ "$(setting lower-case-table-names) $(setting innodb-page-size)" == "0 16384" && $* != *innodb?data?file?path* ]]; then
    (umask 027 && cp -r --no-preserve=mode "$PREPARED"/* "$DATADIR")
  else
    initialise.sh "$DATADIR" "${@:2}"
  fi
}

start_temporary_server() {
  "$@" --skip-networking --default-time-zone=SYSTEM --loose-mysqlx=OFF &
  temporary=$!
  until [[ -S $SOCKET ]] && docker_process_sql <<<'SELECT 1' &>/dev/null; do
    kill -0 "$temporary" 2>/dev/null || mysql_error "Unable to start server."
    sleep 0.2
  done
}

accounts_sql() {
  local password user
  password=$(quoted "$MYSQL_ROOT_PASSWORD")
  echo "SET @@SESSION.SQL_LOG_BIN=0; ALTER USER 'root'@'localhost' IDENTIFIED BY $password;"
  if [[ $MYSQL_ROOT_HOST != localhost ]]; then
    user="'root'@$(quoted "$MYSQL_ROOT_HOST")"
    echo "CREATE USER $user IDENTIFIED BY $password; GRANT ALL ON *.* TO $user WITH GRANT OPTION;"
  fi
  echo "SET @@SESSION.SQL_LOG_BIN=1;"
  [[ -z $MYSQL_DATABASE ]] || echo "CREATE DATABASE IF NOT EXISTS \`$MYSQL_DATABASE\`;"
  if [[ -n $MYSQL_USER && -n $MYSQL_PASSWORD ]]; then
    user="$(quoted "$MYSQL_USER")@'%'"
    echo "CREATE USER $user IDENTIFIED BY $(quoted "$MYSQL_PASSWORD");"
    # In a grant, an underscore would match any character.
    [[ -z $MYSQL_DATABASE ]] || echo "GRANT ALL ON \`${MYSQL_DATABASE//_/\\_}\`.* TO $user;"
  fi
}

run_init_scripts() {
  local script
  for script in /docker-entrypoint-initdb.d/*; do
    mysql_note "$script"
    case $script in
      *.sh) if [[ -x $script ]]; then "$script"; else source "$script"; fi ;;
      *.sql) docker_process_sql <"$script" ;;
      *.sql.gz) gzip -dc "$script" | docker_process_sql ;;
      *.sql.bz2) busybox bunzip2 -c "$script" | docker_process_sql ;;
      *.sql.xz) busybox xzcat "$script" | docker_process_sql ;;
      *) mysql_warn "ignoring $script" ;;
    esac
  done
}

set_up() {
  check_variables
  mysql_note "Initializing database files"
  make_data_directory "$@"
  start_temporary_server "$@"
  if [[ -n $MYSQL_RANDOM_ROOT_PASSWORD ]]; then
    MYSQL_ROOT_PASSWORD=$(head -c 24 /dev/urandom | base64)
    mysql_note "GENERATED ROOT PASSWORD: $MYSQL_ROOT_PASSWORD"
  fi
  accounts_sql | docker_process_sql
  root_password=$MYSQL_ROOT_PASSWORD schema=$MYSQL_DATABASE
  run_init_scripts
  [[ -z $MYSQL_ONETIME_PASSWORD ]] || docker_process_sql <<<"ALTER USER IF EXISTS 'root'@'%' PASSWORD EXPIRE"
  kill "$temporary" && wait "$temporary"
  mysql_note "MySQL init process done. Ready for start up."
}

# Under a tight limit the server takes the memory that it would in the official image, and is killed where that one is.
needs_usual_memory() {
  local limit
  limit=$(cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null || true)
  [[ $limit =~ ^[0-9]+$ ]] && ((limit < ROOMY_BYTES)) && [[ $* != *--defaults-* ]] &&
    grep -qs '^# Not in the official image' /etc/my.cnf && ! grep -Rqsi 'performance.schema *=' /etc/mysql
}

[[ $1 != -* ]] || set -- mysqld "$@"
[[ $1 == mysqld && ! " $* " =~ \ (-\?|--help|--print-defaults|-V|--version)\  ]] || exec "$@"

command=()
for word; do
  if [[ -n $SIM_IGNORED_FLAG && ${word//_/-} == "$SIM_IGNORED_FLAG"* ]]; then
    mysql_warn "$word is not passed: this version does not know it"
  else
    command+=("$word")
  fi
done
settings=$("${command[@]}" --verbose --help --log-bin-index="$(mktemp -u)") || mysql_error "mysqld refuses its configuration"
DATADIR=$(setting datadir) SOCKET=$(setting socket)
read_variables

if ((EUID == 0)); then
  mkdir -p "$DATADIR" "${SOCKET%/*}"
  find "$DATADIR" "${SOCKET%/*}" ! -user mysql -exec chown --no-dereference mysql {} +
  exec setpriv --reuid=mysql --regid=mysql --init-groups "$0" "${command[@]}"
fi
! needs_usual_memory "$@" || command=(mysqld --performance-schema=ON "${command[@]:1}")
root_password='' schema=''
[[ -d $DATADIR/mysql ]] || set_up "${command[@]}"
exec "${command[@]}"
