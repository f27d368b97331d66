#!/bin/sh
# Prepares new network, mount, UTS and PID namespaces for a kubelet, and runs a command in them.
# Usage: isolate.sh COMMAND...
set -eu
if [ $$ -ne 1 ]; then
  exec unshare --net --mount --uts --pid --fork --kill-child --mount-proc "$0" "$@"
fi

hostname machine
ip link set lo up
ip link add name hub type bridge
# A fixed address keeps the bridge from taking that of a port, which goes away with its pod.
ip link set hub address 02:00:00:00:00:01 up
ip address add 10.0.0.1/24 dev hub
ip route add default dev hub

# The kubelet, containerd and the network plugins write to fixed paths in these.
for directory in /run /var/lib /var/log; do mount -t tmpfs -o mode=755 private "$directory"; done

# Kernel settings and cgroups belong to the whole machine, and a kubelet would change both. They are
# therefore read-only here, and ordinary files show the settings that the kubelet requires.
for directory in /proc/sys/kernel /proc/sys/vm; do mount -o bind,ro "$directory" "$directory"; done
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  file=$(mktemp -p /run)
  echo "${setting#*=}" >"$file"
  mount --bind "$file" "/proc/sys/${setting%=*}"
done
# crun does not support hybrid cgroups.
if mountpoint -q /sys/fs/cgroup/unified; then umount /sys/fs/cgroup/unified; fi
for directory in $(findmnt -Rrno TARGET /sys/fs/cgroup); do
  mount -o remount,bind,ro "$directory"
done

export OCTOPII_TEST_ISOLATED=1
# The first process must reap the containers' orphans. When it exits, the kernel ends all others.
exec catatonit -- "$@"
