# Runs on a node, and copies the directories of its pods: bash -c "$(cat copies.sh)" bash VERB ARGUMENTS.
# It goes on if sim is killed. Each verb can be repeated.
set -euo pipefail
export LC_ALL=C
TASKS=/run/containerd/io.containerd.runtime.v2.task/k8s.io
CHECKPOINTS=/disks/.checkpoints

runtime() { crun --root /run/containerd/runc/k8s.io "$@"; }

# Prints the runtime's containers, their mounts, and the node's mount table, each as a line of JSON.
# "crun list" would fail for all if one is just being created or deleted. One that has a state has a whole spec.
verb_list() {
  local task states='' state specs=()
  for task in "$TASKS"/*; do
    if state=$(runtime state "${task##*/}" 2> /dev/null); then
      states+=$state
      specs+=("$task/config.json")
    fi
  done
  jq -sc . <<< "$states"
  { jq -c '{id: (input_filename | split("/")[-2]), annotations, mounts}' /dev/null "${specs[@]}" 2> /dev/null || true; } |
    jq -sc .
  { grep -F " $TASKS/" /proc/mounts || true; } | jq -Rsc 'split("\n")'
}

is_alive() { grep -qsP '^State:\t[^ZX]' "/proc/$1/status"; }

await_end() { # PID SECONDS
  local ends=$((SECONDS + $2 + 1))
  while is_alive "$1"; do
    ((SECONDS < ends)) || return 1
    sleep 0.02
  done
}

# ID PID SIGNAL GRACE_S [FROM TO]...: ends a container, and moves its own directories before the kubelet deletes them.
# Prints "killed" if the grace period ran out.
verb_stop() {
  local id=$1 pid=$2 signal=$3 grace_s=$4
  shift 4
  runtime kill --all "$id" CONT 2> /dev/null || true
  runtime kill "$id" "$signal" 2> /dev/null || true
  if grep -qsxE '(ba|da|a)?sh' "/proc/$pid/comm"; then # a shell passes no signal on
    kill -s "$signal" $(cat "/proc/$pid/task/$pid/children") 2> /dev/null || true
  fi
  if ! await_end "$pid" "$grace_s"; then
    echo killed
    runtime kill "$id" KILL 2> /dev/null || true
    await_end "$pid" 60
  fi
  while (($#)); do
    if [ ! -e "$2" ]; then
      mkdir -p "${2%/*}"
      mv -T "$1" "$2"
      mkdir "$1"
    fi
    shift 2
  done
}

# SIGNAL ID...: the freezer of cgroups v1 would keep the node from being removed.
verb_signal() {
  local id
  for id in "${@:2}"; do runtime kill --all "$id" "$1" 2> /dev/null || true; done
}

# DIRECTORY...: prints the KiB that they take, and then those that are free for checkpoints.
verb_measure() {
  { (($#)) && du -skc -- "$@" 2> /dev/null || true; } | awk '{ total = $1 } END { print total + 0 }'
  df -k --output=avail /disks | tail -n 1
}

# Writes what an overlay's upper directory hides of its image as an image layer does: a file .wh.NAME.
mark_hidden() {
  find "$1" -mindepth 1 -print0 | perl -0 -ne '
    BEGIN { $lgetxattr = `uname -m` =~ /x86_64/ ? 192 : 9 }
    sub has { my $name = "trusted.overlay.$_[0]"; syscall($lgetxattr, $_, $name, 0, 0) >= 0 }
    chomp; my @status = lstat;
    my $is_whiteout = -c _ && !$status[6];
    if ($is_whiteout || (-d _ && has("opaque"))) { open my $mark, ">", s{([^/]*)$}{.wh.$1}r or die "$_: $!" }
    unlink if $is_whiteout || has("metacopy");  # the latter has only a new owner or mode, and no data
  '
}

# [FROM TO]...: a volume that no pod has mounted yet has no directory.
verb_copy() {
  while (($#)); do
    rm -rf -- "$2"
    mkdir -p -- "$2"
    [ ! -d "$1" ] || cp -aT --reflink=auto -- "$1" "$2"
    [ "${2##*/}" != layer ] || mark_hidden "$2"
    shift 2
  done
}

entries() { find "$1" -mindepth 1 \( -type d -o -type f -links 1 \) -printf '%y %P\0' | sort -z; }

# KEPT has a path on each line, which is not deleted: a container that waits has it mounted, or something on it.
without_kept() { grep -zvxFf <(printf '%s\n' "$KEPT") || true; }

# FROM TO: files and directories that both have keep their inodes, since a subPath is a bind mount of one.
mirror() {
  [ -d "$1" ] || { echo "$1 is missing" && return 1; }
  mkdir -p -- "$2"
  find "$2" -mindepth 1 ! -type d \( ! -type f -o -links +1 \) -print0 | xargs -0r rm -f --
  comm -z -13 <(entries "$1") <(entries "$2") | cut -z -c 3- | TO=$2 perl -0 -pe 's{^}{$ENV{TO}/}' |
    without_kept | xargs -0r rm -rf --
  cp -aT --reflink=auto -- "$1" "$2"
}

# KEPT [FROM TO]...: without a FROM, the directory is emptied.
verb_replace() {
  KEPT=$1
  shift
  while (($#)); do
    if [ -n "$1" ]; then
      mirror "$1" "$2"
    elif [ -d "$2" ]; then
      find "$2" -mindepth 1 -print0 | without_kept | xargs -0r rm -rf --
    fi
    shift 2
  done
  sync -f /disks
}

# LAYER ID PID: writes a layer into a container that is created, and not yet started. Left out is what says that a
# process runs, and where something is mounted: to replace a mount point would undo the mount.
add_layer() {
  local root=$TASKS/$2/rootfs point mark path kept=() excluded=()
  while read -r _ _ _ _ point _; do
    printf -v point '%b' "${point//\\/\\0}"
    [ "$point" = / ] || kept+=("$point") excluded+=("--exclude=.$point")
  done < "/proc/$3/mountinfo"
  kept+=("$(readlink "/proc/$3/cwd")")
  mark_hidden "$1"
  while IFS= read -rd '' mark; do
    path=$(dirname "$mark")/${mark##*/.wh.}
    for point in "${kept[@]}"; do [[ $point/ != "$path"/* ]] || continue 2; done
    [ "$(realpath -m -- "$root$(dirname "$mark")")" != "$(realpath -ms -- "$root$(dirname "$mark")")" ] ||
      [[ $mark =~ /\.wh\.\.?\.?$ ]] || rm -rf -- "${root:?}/${path#/}"
  done < <(find "$1" -name '.wh.*' -printf '/%P\0')
  (cd "$1" && find . -mindepth 1 ! -path './run' ! -path './run/*' ! -type s ! -name '.wh.*' \
    ! \( -type f \( -name '*.pid' -o -empty -regex './tmp/[^/]*' \) \) -print0) |
    tar -C "$1" --format=posix --numeric-owner --sparse --anchored --no-wildcards "${excluded[@]}" --no-recursion --null -T - -cf - |
    tar -C "$root" --numeric-owner -xpf -
}

# KEPT ID PID SAVED [NAME TO]...: gives a held container the directories that SAVED has of its predecessor.
verb_fill() {
  local KEPT=$1 id=$2 pid=$3 saved=$4
  shift 4
  while (($#)); do
    if [ ! -d "$saved/$1" ]; then
      :
    elif [ "$1" = layer ]; then
      add_layer "$saved/layer" "$id" "$pid"
    else
      mirror "$saved/$1" "$2"
    fi
    shift 2
  done
}

verb_remove() { rm -rf -- "$@"; }

# KEPT_NAME...: removes all other checkpoints.
verb_prune() {
  mkdir -p $CHECKPOINTS
  find $CHECKPOINTS -mindepth 1 -maxdepth 1 -printf '%f\0' | KEPT=$(printf '%s\n' "$@") without_kept |
    (cd $CHECKPOINTS && xargs -0r rm -rf --)
}

# What a killed sim has begun may still be at work.
exec 9> $CHECKPOINTS.lock
case $1 in
  stop | fill) flock --shared 9 ;;
  copy | replace | remove | prune) flock 9 ;;
esac
"verb_$1" "${@:2}"
