# shellcheck shell=dash disable=SC1090,SC1091,SC2034,SC2154 # The plan and the other parts share variables.
# Runs the plan in /tmp/plan, as process 1 of a PID namespace. It needs only BusyBox, crun and the
# namespaces of network.sh. ../README.md lists its reports, which go to fd 4.
# The line `stop` in the pipe /dev/shm/guest/end stops the members.
# Usage: supervisor.sh <folder on the mirrored volume> <the guest's name in the volume's label>
set -eu
# shellcheck disable=SC3040 # BusyBox has it.
set -o pipefail
data=$1
labelled=$2
# Level 3 boots twice: natively for the `set-up`, and then in the `vm`.
boot=${FAULTLINE_BOOT:-native}
# Every process is about so much slower under the emulator.
slowdown=1
[ "$boot" != vm ] || slowdown=20
plan=/tmp/plan
run=/dev/shm/guest
# Without cgroups, pivot_root and a keyring, crun works under Docker's default seccomp profile.
crun="crun --root $run/crun --cgroup-manager=disabled"
. "$plan/settings"
. "${0%/*}/storage.sh"
. "${0%/*}/member.sh"

say() { echo "faultline: $1: $2"; }
report() { echo "member $*" >&4; }

# A member's first report in each boot also says what it is.
report_waiting() {
  local own="$data/layers/$name" traits=
  if [ -e "$plan/members/$name/check.json" ]; then
    if [ "$boot" != vm ] || [ -e "$own/healthy-$instance" ]; then traits=" has-check"; fi
  fi
  if [ "$job" = yes ] || [ -e "$own/completed-$instance" ]; then traits="$traits is-job"; fi
  report "$name" "waiting$traits"
}

# A condition is a pipe, whose readers block until it has a writer. Nothing polls.
await() { : <"$run/members/$1"; }
reach() {
  for condition; do
    [ ! -e "$state/$condition.reached" ] || continue
    : >"$state/$condition.reached"
    sleep inf <>"$state/$condition" &
  done
}

# The first boot after `up` waits for every member, since services outside may depend on any of
# them. A failover waits only for the ports that clients use, as a machine would serve them.
until_ready() {
  for name in $members; do await "$name/open"; done
  if [ "$was_up" = no ] || [ "$boot" = vm ]; then
    for name in $members; do
      . "$plan/members/$name/settings"
      await "$name/started"
      echo "awaits - the health check of $name" >&4
      await "$name/checked"
      echo "awaits - the job $name to complete" >&4
      [ "$job" != yes ] || await "$name/ended"
    done
    for name in $members; do
      . "$plan/members/$name/settings"
      [ ! -e "$run/members/$name/healthy.reached" ] || : >"$data/layers/$name/healthy-$instance"
      : >"$data/layers/$name/set-up"
      : >"$data/layers/$name/up-$instance"
    done
  fi
  : >"$run/ready"
  echo ready >&4
}

stop_members() {
  : >"$run/stopping"
  for name in $(echo "$members" | tr ' ' '\n' | tac); do
    . "$plan/members/$name/settings"
    $crun kill "$name" "$stop_signal" 2>/dev/null || continue
    read_clock
    deadline=$((now + stop_grace))
    while [ -e "$run/members/$name/pid" ] && [ "$now" -lt "$deadline" ]; do
      usleep $((20000 * slowdown))
      read_clock
    done
    $crun kill "$name" KILL 2>/dev/null || :
  done
}

until_end() {
  read -r name status <&5
  if [ -z "$status" ]; then
    stop_members
    return
  fi
  # The host quotes the last lines of the output, which must be those of this member.
  if [ "$name" != "$members" ]; then
    killall -STOP awk 2>/dev/null || :
    cat "$run/members/$name/last-lines" 2>/dev/null || :
    echo "$name exited with status $status"
  fi
  return "$status"
}

exec 5<>"$run/end"
# crun refuses a machine that has both versions of cgroups, even if it uses neither.
mount -t tmpfs tmpfs /sys/fs/cgroup
ln -s "$data" "$run/data"
for name in $members; do
  mkdir -p "$run/members/$name"
  cd "$run/members/$name"
  mkfifo started checked healthy open ended completed input
  . "$plan/members/$name/settings"
  report_waiting
done
cd /
. "$plan/storage"
is_set_up=yes
was_up=yes
for name in $members; do
  . "$plan/members/$name/settings"
  [ -e "$data/layers/$name/set-up" ] || is_set_up=no
  [ -e "$data/layers/$name/up-$instance" ] || was_up=no
done
if [ "$boot:$was_up" = set-up:yes ]; then
  echo set-up >&4
  exit
fi
[ "$was_up" = yes ] || echo installing >&4

for name in $members; do
  (
    trap '[ $? = 0 ] || echo "$name 1" >&5' EXIT
    supervise "$name"
  ) &
done
until_ready &
until_end &
# Process 1 also collects orphans while it waits.
wait $!
