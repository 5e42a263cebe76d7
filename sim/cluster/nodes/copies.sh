# Runs on a node, and copies the directories of its pods. With restarts.sh it makes one script, which takes a verb and
# its arguments. It goes on if sim is killed. Each verb can be repeated.
set -euo pipefail
export LC_ALL=C
TASKS=/run/containerd/io.containerd.runtime.v2.task/k8s.io
CHECKPOINTS=/disks/.checkpoints
TAR=(tar --format=posix --numeric-owner --sparse --acls --xattrs '--xattrs-include=user.*'
  --xattrs-include=security.capability --xattrs-include=trusted.overlay.opaque --xattrs-include=trusted.overlay.metacopy
  --warning=no-file-ignored --warning=no-timestamp)

runtime() { crun --root /run/containerd/runc/k8s.io "$@"; }

# What a killed sim has begun may still be at work, so whatever changes a directory takes this lock first.
lock() { exec 9> $CHECKPOINTS.lock && flock "$@" 9; }

# TASK...: prints the state of each that has one. "crun list" would fail for all if one is just being created or deleted.
states_of() {
  local task
  for task; do runtime state "${task##*/}" 2> /dev/null || true; done
}

# Prints the specs of the runtime's containers, the node's mount table, and their states, each as a line of JSON.
# Only those count that had a state before, and so a whole spec. The states are read again at the end: a container that
# has not stopped by then had its files all along, however many others came and went.
verb_list() {
  local ids
  mapfile -t ids < <(states_of "$TASKS"/* | jq -r .id)
  local tasks=("${ids[@]/#/$TASKS/}")
  { jq -c '{id: (input_filename | split("/")[-2]), annotations, mounts}' /dev/null "${tasks[@]/%//config.json}" \
    2> /dev/null || true; } | jq -sc .
  { grep -F " $TASKS/" /proc/mounts || true; } | jq -Rsc 'split("\n")'
  states_of "${tasks[@]}" | jq -sc .
}

# SIGNAL ID...: the freezer of cgroups v1 would keep the node from being removed.
signal_all() {
  local id
  for id in "${@:2}"; do runtime kill --all "$id" "$1" 2> /dev/null || true; done
}

verb_thaw() { signal_all CONT "$@"; }

# KUBELET_S LIMIT_S FENCE ID...: freezes containers until its input has a line or ends, as it does if sim is killed.
# For the first KUBELET_S the kubelet is frozen too, and so fails no probe. Prints "expired" after LIMIT_S.
verb_freeze() {
  local kubelet_s=$1 limit_s=$2 status=142 # as that of a read that has timed out
  FENCE=$3 KUBELET='' FROZEN=("${@:4}")
  ((!kubelet_s)) || KUBELET=$(pidof kubelet || true)
  trap end_freeze EXIT
  [ -z "$KUBELET" ] || kill -STOP $KUBELET
  signal_all STOP "${FROZEN[@]}"
  [ -z "$FENCE" ] || nft -f - <<< "$FENCE"
  echo frozen
  ((!kubelet_s)) || { read -rt "$kubelet_s" && status=0 || status=$?; }
  if ((status > 128)); then
    [ -z "$KUBELET" ] || kill -CONT $KUBELET
    read -rt $((limit_s - kubelet_s)) && status=0 || status=$?
  fi
  ((status <= 128)) || echo expired
}

end_freeze() {
  [ -z "$FENCE" ] || nft delete table ip checkpoint 2> /dev/null || true
  signal_all CONT "${FROZEN[@]}"
  [ -z "$KUBELET" ] || kill -CONT $KUBELET
}

# DIRECTORY...: prints the KiB that they take, and then those that are free for checkpoints.
verb_measure() {
  { (($#)) && du -skc -- "$@" 2> /dev/null || true; } | awk '{ total = $1 } END { print total + 0 }'
  df -k --output=avail /disks | tail -n 1
}

# DIRECTORY: all that a copy of it must have too. The size of a directory depends on its past.
listing() {
  find "$1/" -mindepth 1 -type d -printf '%P d %m %U:%G\0' -o -printf '%P %y %m %U:%G %s %T@ %l\0' | sort -z
}

# FROM TO: prints the first entry that only one of them has.
first_difference() { comm -z -3 <(listing "$1") <(listing "$2") | sed -zn 1p | tr -d '\0\t'; }

# [FROM TO]...: a volume that no pod has mounted yet has no directory. A Job that has just begun may still write.
verb_copy() {
  local attempt problem
  lock
  while (($#)); do
    for attempt in 1 2 3; do
      rm -rf -- "$2"
      mkdir -p -- "$2"
      [ -d "$1" ] || break
      problem=$(cp -aT --reflink=auto -- "$1/" "$2" 2>&1 && first_difference "$1" "$2") && [ -z "$problem" ] && break
      ((attempt < 3)) || { echo "the copy of ${2#"$CHECKPOINTS"/*/} differs from its source: $problem" && return 1; }
    done
    shift 2
  done
}

entries() { find "$1" -mindepth 1 \( -type d -o -type f -links 1 \) -printf '%y %P\0' | sort -z; }

# KEPT has a path on each line, which is not deleted: a container that waits has it mounted, or something on it.
without_kept() { grep -zvxFf <(printf '%s\n' "$KEPT") || true; }

prefixed() { PREFIX=$1 perl -0 -pe 's{^}{$ENV{PREFIX}/}'; }

# FROM TO: files and directories that both have keep their inodes, since a subPath is a bind mount of one.
mirror() {
  local missing
  [ -d "$1" ] || { echo "$1 is missing" && return 1; }
  mkdir -p -- "$2"
  find "$2" -mindepth 1 ! -type d \( ! -type f -o -links +1 \) -print0 | xargs -0r rm -f --
  comm -z -13 <(entries "$1") <(entries "$2") | cut -z -c 3- | prefixed "$2" | without_kept | xargs -0r rm -rf --
  cp -aT --reflink=auto -- "$1" "$2"
  missing=$(comm -z -23 <(listing "$1") <(listing "$2") | sed -zn 1p | tr -d '\0')
  [ -z "$missing" ] || { echo "$2 differs from its copy: $missing" && return 1; }
}

# FROM TO FROM_PREPARED_AT TO_PREPARED_AT: as mirror, between the emptyDirs of two pods. What the init containers of
# the second have written may be for that pod alone, and stays unless the application had changed it in the first.
merge() {
  local path
  find "$2" -mindepth 1 ! -type d -newermt "@$4" -print0 | without_kept | xargs -0r rm -f --
  find "$1" -mindepth 1 ! -type d -newermt "@$3" -printf '%P\0' | while IFS= read -rd '' path; do
    if [ "$(realpath -m -- "$2/$path")" = "$2/$path" ]; then printf '%s\0' "$2/$path"; fi # behind no link
  done | without_kept | xargs -0r rm -rf --
  find "$2" -mindepth 1 -type f -empty -print0 | while IFS= read -rd '' path; do
    if [ -s "$1/${path#"$2"/}" ]; then printf '%s\0' "$path"; fi
  done | without_kept | xargs -0r rm -f --
  "${TAR[@]}" -C "$1" -cf - . | "${TAR[@]}" -C "$2" --skip-old-files -xpf -
}

# KEPT [FROM TO FROM_PREPARED_AT TO_PREPARED_AT]...: without a FROM, the directory is emptied. Without the times, it
# becomes equal to FROM.
replace_all() {
  local KEPT=$1
  shift
  while (($#)); do
    if [ -n "$3" ]; then
      merge "$1" "$2" "$3" "${4:-$EPOCHREALTIME}"
    elif [ -n "$1" ]; then
      mirror "$1" "$2"
    elif [ -d "$2" ]; then
      find "$2" -mindepth 1 -print0 | without_kept | xargs -0r rm -rf --
    fi
    shift 4
  done
}

verb_replace() {
  lock
  replace_all "$@"
  sync -f /disks
}

verb_export() { "${TAR[@]}" -C $CHECKPOINTS -cf - "$1"; }

# CHECKPOINT EXPORTED_AS: reads what verb_export has written.
verb_import() {
  lock
  mkdir -p "$CHECKPOINTS/$1.new"
  "${TAR[@]}" -C "$CHECKPOINTS/$1.new" -xpf -
  cat > /dev/null # the archive's padding
  mv -T "$CHECKPOINTS/$1.new/$2" "$CHECKPOINTS/$1"
  sync -f /disks
}
