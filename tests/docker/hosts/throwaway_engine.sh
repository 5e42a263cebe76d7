#!/bin/sh
# Holds the namespaces of a throw-away engine until its input ends, then removes all that the engine made.
# The input ends with the test's process too, however that ends. $1: the engine's folder; $2: "inside" or nothing.
set -eu
folder=$1
name=${folder##*/}
hierarchies=$(findmnt --raw --noheadings --types cgroup,cgroup2 --output TARGET | grep '^/sys/fs/cgroup')

if [ "${2:-}" != inside ]; then
    for hierarchy in $hierarchies; do mkdir "$hierarchy/$name"; done
    set +e
    unshare --mount --net --pid --fork --kill-child sh "$0" "$folder" inside
    for hierarchy in $hierarchies; do find "$hierarchy/$name" -depth -type d -delete; done
    exec rm -rf --one-file-system "$folder"
fi

read -r pid _ < /proc/self/stat  # as the machine knows it: /proc is still the machine's
mount -t proc proc /proc

# Copies of the other engines' mounts would keep their containers' file systems in use.
findmnt --raw --noheadings --output TARGET,FSTYPE |
    sed -nE 's#^(/.+) (overlay|nsfs)$#\1#p' | grep -E '/(docker|containerd)/' |
    while read -r other; do umount --lazy "$other" 2> /dev/null || true; done

# An empty /run has no socket of the machine's engine: nothing in here can reach that one.
resolver=$(readlink -m /etc/resolv.conf)
mount -t tmpfs tmpfs /run
mount --make-shared /run
[ -e "$resolver" ] || install -D /dev/null "$resolver"
mount --bind "$folder/resolv.conf" "$resolver"

# sysfs shows the network devices of whoever mounted it.
mkdir "$folder/cgroups"
mount --rbind /sys/fs/cgroup "$folder/cgroups"
umount --lazy /sys
mount -t sysfs sysfs /sys
mount --move "$folder/cgroups" /sys/fs/cgroup

# These parts of sim's cache describe one engine. The downloads and compiled programs beside them stay shared.
for part in layers registries-asked; do
    mkdir -p "$SIM_CACHE/$part" "$folder/cache/$part"
    mount --bind "$folder/cache/$part" "$SIM_CACHE/$part"
done

ip link set lo up
echo "$pid"
cat > /dev/null  # meanwhile this shell, as process 1, reaps the orphans
# On cgroup v1 a paused container cannot be killed.
find "/sys/fs/cgroup/freezer/$name" -name freezer.state -exec sh -c 'echo THAWED > "$1"' sh {} \; 2> /dev/null || true
