# Describes the processes that have one of some names, but not the workers that they have forked. It only reads.
#
# Arguments: the names; and on a node the runtime's task directory and the ids of containers. Without those it runs
# in the container itself. Each line of the answer is a word and, but for "container" and "process", base64.
exec 2>/dev/null
names=$1 tasks=$2

emit() { printf '%s ' "$1" && base64 | tr -d '\n' && echo; }

describe() {
  read -r name <"$1/comm" || return
  echo "process $name"
  emit cmdline <"$1/cmdline"
  emit environ <"$1/environ"
  emit mountinfo <"$1/mountinfo"
  ls -l "$1/exe" "$1/cwd" "$1/fd/" | emit links
  cat "$1/net/tcp" "$1/net/tcp6" | grep ' 0A ' | emit listeners
}

found=
for process in /proc/[0-9]*; do
  read -r name <"$process/comm" || continue
  case " $names " in *" $name "*) ;; *) continue ;; esac
  read -r _ _ _ parent _ <"$process/stat" || continue
  read -r of_parent <"/proc/$parent/comm" || of_parent=
  [ "$of_parent" = "$name" ] || found="$found $process"
done

if [ -z "$tasks" ]; then
  echo "container self"
  cat /proc/self/environ | emit variables
  for process in $found; do describe "$process"; done
  exit 0
fi
shift 2
for id; do
  first=$(cat "$tasks/$id/init.pid") || continue
  echo "container $id"
  for process in $found; do
    [ "$process/ns/mnt" -ef "/proc/$first/ns/mnt" ] || continue
    emit spec <"$tasks/$id/config.json"
    describe "$process"
  done
done
