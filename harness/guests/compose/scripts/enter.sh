#!/bin/busybox sh
# shellcheck shell=dash disable=SC1090,SC1091,SC2154 # The plan sets variables.
# Runs a command in a member, as `docker compose exec` would in its container.
# Usage, in the active host's container: in-member <member> <command>...
# In the controller of a run it also reaches the members of a VM, but without a terminal.
set -eu
plan=/tmp/plan
if [ ! -d "$plan" ] && [ -S /state/services.sock ]; then
  exec node /app/dist/harness/guests/compose/enter/main.js "$@"
fi
. "$plan/settings"
if [ $# -lt 2 ] || [ ! -f "$plan/members/$1/settings" ]; then
  echo "usage: in-member <member> <command>... The members are: $members" >&2
  exit 2
fi
. "$plan/members/$1/settings"
supervisor=$(ps -o pid,args | awk '$2 == "busybox" && $4 ~ /supervisor\.sh$/ { print $1; exit }')
if [ -S /tmp/vm.sock ]; then
  echo "At Level 3 the members run in a VM. Reach them by their ports, or start at Level 2." >&2
  exit 1
fi
if [ -z "$supervisor" ]; then
  echo "The guest does not run on this host. \`faultline status\` names the active one." >&2
  exit 1
fi
set -- --cwd "$folder" --user "$user" "$@"
[ ! -t 0 ] || set -- --tty "$@"
exec nsenter -t "$supervisor" -m -p crun --root /dev/shm/guest/crun --cgroup-manager=disabled exec "$@"
