#!/bin/sh
# Runs a command as a container runtime would, as the first process of new namespaces.
# Usage: start-pod.sh ROOT HOSTNAME USER:GROUP COMMAND...
# ROOT.mounts lists the bind mounts, one "ro|rw TARGET SOURCE" per line, starting with "/".
set -eu
root=$1 name=$2 user=$3
shift 3

# /proc still belongs to the parent's namespace, so this is the ID at which signals reach the pod.
read -r pid _ </proc/self/stat
echo "$pid"
# The parent sends a line once it has added eth0.
read -r address
ip link set lo up
ip address add "$address/24" dev eth0
ip link set eth0 up
hostname "$name"

while read -r mode target source; do
  mount --bind "$source" "$root$target"
  mount -o "remount,bind,$mode" "$root$target"
done <"$root.mounts"
mount -t proc proc "$root/proc"
mount --rbind /dev "$root/dev"
exec chroot --userspec="$user" --groups= "$root" "$@"
