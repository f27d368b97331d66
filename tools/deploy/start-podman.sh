#!/usr/bin/env bash
# Serves Docker's API at DOCKER_HOST until stdin ends. podman.ts runs it in new namespaces.
set -eu
[ "$PPID" -eq 1 ] # Refuses to change the machine's own mounts.
ip link set lo up
mount -t tmpfs run /run
# crun does not support hybrid cgroups.
umount /sys/fs/cgroup/unified 2>/dev/null || true
podman system service --time 0 "$DOCKER_HOST" &

# Podman leaves health checks to systemd, which does not run here.
while sleep 4; do
  for container in $(podman ps --quiet --filter health=starting); do
    podman healthcheck run "$container" || true
  done
done >/dev/null 2>&1 &

read -r || true
podman rm --all --force --time 0
