# Hands the files of a container to its successors. The node does that itself, so it depends neither on sim nor on
# the order in which containers start, and it outlasts a reboot. It follows copies.sh in one script.
#
# A folder NEXT/POD-UID_CONTAINER says what the next container of that name needs:
#   files    a link to the directories that it gets
#   probes   the commands of its probes
#   given    one has got the files
#   dropped  the names of those that it has not got
#   ready    one was Ready with them. The folder expires READY_MINUTES after that, or after the last start.
# While NEXT/POD-UID exists, no container of that pod starts.
# A file VOLUMES/POD-UID has arguments for replace_all, for the moment when the pod's init containers are done.
RESTART=/disks/.restart
NEXT=$RESTART/next
VOLUMES=$RESTART/volumes
READY_MINUTES=2
STOPPED=/var/lib/containerd/stopped
CRI_CONTAINERS=/var/lib/containerd/io.containerd.grpc.v1.cri/containers
INSTALLED=/usr/local/lib/sim

# Queries of a container's spec.
KEY='.annotations | .["io.kubernetes.cri.sandbox-uid"] + "_" + .["io.kubernetes.cri.container-name"]'
IMAGE_VOLUMES='.mounts[] | select(.source // "" | test("^/var/lib/containerd/[^/]+/containers/\\w+/volumes/\\w+$"))'

# POD-UID...: the lock also waits for the containers that a killed sim was stopping.
verb_hold() {
  lock
  mkdir -p $NEXT "${@/#/$NEXT/}"
}

# POD-UID...: without any, all are released.
verb_release() {
  lock --shared
  if (($#)); then
    rm -rf -- "${@/#/$NEXT/}"
  elif [ -d $NEXT ]; then
    find $NEXT -mindepth 1 -maxdepth 1 ! -name '*_*' -exec rm -rf {} +
  fi
}

has_expired() { [ -e "$1/ready" ] && [ -n "$(find "$1/ready" -mmin +$READY_MINUTES)" ]; }

# KEY DIRECTORY: without a directory, the next container gets no files.
hand_over() {
  mkdir -p "$NEXT/$1"
  rm -f "$NEXT/$1"/{given,ready,dropped}
  if [ -n "$2" ]; then ln -sfT "$2" "$NEXT/$1/files"; else rm -f "$NEXT/$1"/{files,probes}; fi
}

# [KEY DIRECTORY PROBES]...
verb_hand_over() {
  lock
  rm -rf $VOLUMES
  while (($#)); do
    hand_over "$1" "$2"
    [ -z "$2" ] || printf %s "$3" > "$NEXT/$1/probes"
    shift 3
  done
}

# POD-UID ARGUMENTS...
verb_replace_later() {
  mkdir -p $VOLUMES
  printf '%s\0' "${@:2}" > "$VOLUMES/$1"
}

# Prints the key and the directory of each container on this node whose files wait for a successor.
verb_waiting() {
  local next
  for next in "$NEXT"/*; do
    if [ -d "$next/files" ] && [ ! -e "$next/ready" ]; then echo "${next##*/} $(readlink "$next/files")"; fi
  done
}

# Prints the key of each container whose files no successor has got yet.
verb_ungiven() {
  local next
  for next in "$NEXT"/*; do
    if [ -L "$next/files" ] && [ ! -e "$next/given" ]; then echo "${next##*/}"; fi
  done
}

# KEY...: those containers are Ready. Prints each key with each file that its container has not got.
verb_ready() {
  local key
  for key; do
    if [ -e "$NEXT/$key/given" ] && [ ! -e "$NEXT/$key/ready" ]; then
      touch "$NEXT/$key/ready"
      sed "s|^|$key |" "$NEXT/$key/dropped"
    fi
  done
}

is_alive() { grep -qsP '^State:\t[^ZX]' "/proc/$1/status"; }

await_end() { # PID SECONDS
  local ends=$((SECONDS + $2 + 1))
  while is_alive "$1"; do
    ((SECONDS < ends)) || return 1
    sleep 0.02
  done
}

# KEY SAVED [NAME DIRECTORY]...: moves the directories of a container that has ended, before the kubelet deletes them.
save_ended() {
  local key=$1 saved=$2
  shift 2
  mkdir -p "$saved"
  while (($#)); do
    if [ ! -e "$saved/$1" ] && [ -d "$2" ]; then
      mv -T "$2" "$saved/$1"
      mkdir "$2"
    fi
    shift 2
  done
  hand_over "$key" "$saved"
}

# ID PID SIGNAL GRACE_S KEY [PROBES SAVED [NAME DIRECTORY]...]: ends a container. Prints "killed" if the grace period
# ran out.
verb_stop() {
  local id=$1 pid=$2 signal=$3 grace_s=$4 key=$5
  shift 5
  lock --shared
  [ ! -e "$NEXT/$key/ready" ] || rm -rf "${NEXT:?}/$key"
  # From this link verb_rescue goes on, if the node stops before the files are saved.
  ((!$#)) || { mkdir -p "${2%/*}" && ln -sfT "$2" "${2%/*}/.stopping-$id"; }
  signal_all CONT "$id"
  runtime kill "$id" "$signal" 2> /dev/null || true
  if grep -qsxE '(ba|da|a)?sh' "/proc/$pid/comm"; then # a shell passes no signal on
    kill -s "$signal" $(cat "/proc/$pid/task/$pid/children") 2> /dev/null || true
  fi
  if ! await_end "$pid" "$grace_s"; then
    echo killed
    runtime kill "$id" KILL 2> /dev/null || true
    await_end "$pid" 60
  fi
  if (($#)); then
    save_ended "$key" "${@:2}"
    printf %s "$1" > "$NEXT/$key/probes"
  fi
}

# SPEC UPPER: prints the name and the path of each directory that ends with that container, each on a line.
own_directories() {
  printf 'upper\n%s\n' "$2"
  jq -r "$IMAGE_VOLUMES | (.destination | @uri), .source" <<< "$1"
}

# Runs before the kubelet of a node that had stopped, and saves the files of the containers that ended with the node.
verb_rescue() {
  local id reason info key upper saved directories rescued=$STOPPED/boot-$EPOCHSECONDS
  local -A seen
  [ ! -e $RESTART/fence ] || nft -f $RESTART/fence
  # The newest first. The runtime may already have noted that it does not know how they ended.
  while read -r id reason; do
    info=$(ctr -n k8s.io containers info "$id" 2> /dev/null | jq -c .Spec) || continue
    key=$(jq -r "$KEY" <<< "$info")
    [ -z "${seen[$key]:-}" ] || continue
    seen[$key]=1
    saved=$(readlink $STOPPED/*/".stopping-$id" | tail -n 1) || true
    [ -n "$saved" ] || [ "$reason" = Unknown ] || continue
    [[ ${key%%_*} == *-* ]] || continue # a static pod, which is the node's own
    upper=$(ctr -n k8s.io snapshots mounts / "$id" 2> /dev/null | grep -oP 'upperdir=\K[^,]+') || continue
    if [ -z "$saved" ]; then
      saved=$rescued/$key
      mkdir -p "$rescued" && ln -sfT "$saved" "$rescued/.stopping-$id"
    fi
    mapfile -t directories < <(own_directories "$info" "$upper")
    save_ended "$key" "$saved" "${directories[@]}"
  done < <(jq -r 'select(.StartedAt > 0) | "\(.CreatedAt) \(input_filename | split("/")[-2]) \(
    if .FinishedAt == 0 then "Unknown" else .Reason end)"' /dev/null $CRI_CONTAINERS/*/status 2> /dev/null |
    sort -rn | cut -d ' ' -f 2-)
}

# ID: runs just before a container starts. If it fails, the container does not start.
verb_before_start() {
  local id=$1 spec key next arguments
  spec=$(< "$TASKS/$id/config.json")
  key=$(jq -r "$KEY" <<< "$spec")
  next=$NEXT/$key
  [[ $key != *_ ]] || return 0 # a pod's sandbox
  while [ -e "$NEXT/${key%%_*}" ]; do
    [ -e "$TASKS/$id" ] || return 1
    sleep 0.1
  done
  ! has_expired "$next" || rm -rf "$next"
  [ -L "$next/files" ] || return 0
  lock --shared
  if [ -e "$VOLUMES/${key%%_*}" ]; then
    mapfile -d '' arguments < "$VOLUMES/${key%%_*}"
    replace_all "${arguments[@]}"
    rm "$VOLUMES/${key%%_*}"
  fi
  fill_image_volumes "$spec" "$next/files"
  perl $INSTALLED/layer.pl "$next" "$TASKS/$id" > "$next/dropped"
  touch "$next/given"
  touch -c "$next/ready"
}

# SPEC SAVED
fill_image_volumes() {
  local name destination source KEPT
  while read -r name && read -r destination && read -r source; do
    [ -d "$2/$name" ] || continue
    KEPT=$(jq -r --arg at "$destination/" --arg source "$source" '.mounts[].destination | select(startswith($at))
      | ltrimstr($at) | split("/") | range(1; length + 1) as $depth | [$source] + .[:$depth] | join("/")' <<< "$1")
    mirror "$2/$name" "$source"
  done < <(jq -r "$IMAGE_VOLUMES | (.destination | @uri), .destination, .source" <<< "$1")
}

# RULES: without any, the fence is removed.
verb_fence() {
  mkdir -p $RESTART
  if [ -n "$1" ]; then
    nft -f - <<< "$1"
    printf %s "$1" > "$RESTART/fence.$HOSTNAME" && mv "$RESTART/fence.$HOSTNAME" $RESTART/fence
  else
    rm -f $RESTART/fence
    nft delete table ip checkpoint 2> /dev/null || true
  fi
}

# POD-UIDS KEPT_NAME...: removes the other checkpoints and saved directories, as far as no container needs them.
verb_prune() {
  local pods=$1 entry name awaited='' given=''
  shift
  lock
  for entry in "$NEXT"/* "$VOLUMES"/*; do
    name=${entry##*/}
    if [[ $pods != *"${name%%_*}"* ]] || has_expired "$entry"; then
      rm -rf -- "$entry"
    elif [ -f "$entry" ]; then
      awaited+=$(tr '\0' '\n' < "$entry")
    elif [ -e "$entry/ready" ]; then
      given+=$(readlink "$entry/files" || true)/
    else
      awaited+=$(readlink "$entry/files" || true)/
    fi
  done
  for entry in "$CHECKPOINTS"/* "$STOPPED"/*; do
    if [[ " $* " == *" ${entry##*/} "* || $awaited == *"$entry/"* ]]; then
      :
    elif [[ $given == *"$entry/"* ]]; then
      rm -rf -- "$entry"/{pvc,volume},*
    else
      rm -rf -- "$entry"
    fi
  done
  rmdir $NEXT 2> /dev/null || true
}

"verb_$1" "${@:2}"
