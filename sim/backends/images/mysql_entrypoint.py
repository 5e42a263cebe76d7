"""Gives a locally built MySQL image an entrypoint that stands in for the documented image's, which manifests rely on.

At a first start it sets root's password, creates ``MYSQL_DATABASE`` and ``MYSQL_USER``, and runs the scripts of
``/docker-entrypoint-initdb.d``. It differs in three ways. The data directory is copied, not initialised. The
scripts' statements are collected and run by the one server as it starts, so a script cannot read an answer. And the
server gets the flags that it has in a stack.
"""

from __future__ import annotations

import shlex
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from sim.backends.images.building import Builder
from sim.backends.images.candidate import REPOSITORY
from sim.backends.images.golden import golden_mysql, image_id
from sim.backends.images.recipe import context_tar, short_key
from sim.servers.mysql.plan import AUTHENTICATION_FLAG, DATA_PATH, documented_flags, server_flags
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    import docker

_INITIALISED = "/usr/share/mysql-initialised"
"""Outside the data directory, which a pod's empty volume hides."""
_DOCKERFILE = f"""\
FROM {{parent}}
USER root
RUN mv {DATA_PATH} {_INITIALISED} && install -d -o mysql -g mysql -m 750 {DATA_PATH}
USER mysql
COPY entrypoint.sh /usr/local/bin/docker-entrypoint.sh
ENTRYPOINT ["bash", "/usr/local/bin/docker-entrypoint.sh"]
CMD ["mysqld"]
"""
_SCRIPT = r"""
set -eo pipefail
shopt -s nullglob
case "$1" in mysqld) shift ;; -*) ;; *) exec "$@" ;; esac
for flag; do
  if [ -n "$unknown" ] && [[ $flag == "$unknown"* ]]; then
    echo "[Entrypoint] $flag is not passed: this version does not know it" >&2
  else
    flags+=("$flag")
  fi
done
[ -e "$data/.set-up" ] && exec mysqld "${flags[@]}"

if [ -z "$MYSQL_ROOT_PASSWORD$MYSQL_ALLOW_EMPTY_PASSWORD" ]; then
  echo "[Entrypoint] The database is new: set MYSQL_ROOT_PASSWORD or MYSQL_ALLOW_EMPTY_PASSWORD" >&2
  exit 1
fi
if [ ! -e "$data/auto.cnf" ]; then  # the server writes this file at its first start
  cp -r "$initialised"/* "$data"
fi
statements=$(mktemp)
docker_process_sql() { cat >>"$statements"; echo >>"$statements"; }
quoted() { local text=${1//\\/\\\\}; printf "'%s'" "${text//\'/\'\'}"; }
account() {
  echo "CREATE USER IF NOT EXISTS $1 IDENTIFIED BY $(quoted "$2");"
  [ -z "$3" ] || echo "GRANT ALL ON $3 TO $1 $4;"
}
{
  echo "ALTER USER 'root'@'localhost' IDENTIFIED BY $(quoted "$MYSQL_ROOT_PASSWORD");"
  account "'root'@$(quoted "${MYSQL_ROOT_HOST:-%}")" "$MYSQL_ROOT_PASSWORD" '*.*' 'WITH GRANT OPTION'
  schema=${MYSQL_DATABASE:+\`$MYSQL_DATABASE\`}
  [ -z "$schema" ] || printf 'CREATE DATABASE IF NOT EXISTS %s;\nUSE %s;\n' "$schema" "$schema"
  if [ -n "$MYSQL_USER" ] && [ -n "$MYSQL_PASSWORD" ]; then
    account "$(quoted "$MYSQL_USER")@'%'" "$MYSQL_PASSWORD" "${schema:+$schema.*}"
  fi
} | docker_process_sql
for script in /docker-entrypoint-initdb.d/*; do
  case "$script" in
    *.sh) . "$script" ;;
    *.sql) docker_process_sql <"$script" ;;
  esac
done
# The server answers only after it has run the statements. If it ends before, the next start runs them again.
(
  until [ -S /run/mysqld/mysqld.sock ] || [ -S /tmp/mysql.sock ]; do sleep 0.5; done
  until mysqladmin ping >/dev/null 2>&1; do sleep 1; done
  touch "$data/.set-up"
  rm "$statements"
) &
exec mysqld "${flags[@]}" --init-file="$statements"
"""


def entrypoint_script(image: ResolvedImage) -> str:
    _, dropped = documented_flags(image, (AUTHENTICATION_FLAG,))
    flags = shlex.join(server_flags(image, ()))
    return f"data={DATA_PATH}\ninitialised={_INITIALISED}\nunknown={''.join(dropped)}\nflags=({flags})\n{_SCRIPT}"


def with_entrypoint(
    image: ResolvedImage, arguments: Sequence[str], say: Callable[[str], None], client: docker.DockerClient
) -> ResolvedImage:
    """``image`` itself if it has an entrypoint, as a pulled one does. ``arguments``: the topology's for the server."""
    if client.api.inspect_image(image.digest)["Config"].get("Entrypoint"):
        return image
    golden = golden_mysql(image, server_flags(image, tuple(arguments)), say, client=client)
    files = {"Dockerfile": _DOCKERFILE.format(parent=golden.digest), "entrypoint.sh": entrypoint_script(image)}
    name = f"{REPOSITORY}/{image.component}:entrypoint-{short_key(files.values())}"
    digest = image_id(client, name)
    if digest is None:
        with context_tar({}, files) as context:
            digest = Builder(client, say).build(context, name, {})
    return replace(golden, reference=name, digest=digest, reason=f"{golden.reason}, by a stand-in for its entrypoint")
