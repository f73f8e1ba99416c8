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
is_trial=${FAULTLINE_TRIAL:-no}
# Every process is about so much slower under the emulator.
slowdown=1
[ "$boot" != vm ] || slowdown=20
plan=/tmp/plan
run=/dev/shm/guest
# Without cgroups, pivot_root and a keyring, crun works under Docker's default seccomp profile.
crun="crun --root $run/crun --cgroup-manager=disabled"
. "$plan/settings"
for part in conditions storage trial health member; do . "${0%/*}/$part.sh"; done

# A member's first report in each boot also says what it is.
report_waiting() {
  local own="$data/layers/$name" traits=
  if [ -e "$plan/members/$name/check.json" ]; then
    if [ "$boot" != vm ] || [ -e "$own/healthy-$instance" ]; then traits=" has-check"; fi
  fi
  if [ "$job" = yes ] || [ -e "$own/completed-$instance" ]; then traits="$traits is-job"; fi
  [ "$is_serving" = no ] || traits="$traits is-serving"
  report "$name" "waiting$traits"
}

# The first boot after `up` waits for every member, since services outside may depend on any of
# them. A failover waits only for the ports that clients use, as a machine would serve them.
until_ready() {
  for name in $members; do await "$name/open"; done
  if [ "$was_up" = no ] || [ "$boot" = vm ]; then
    for name in $members; do
      . "$plan/members/$name/settings"
      await "$name/started"
      if [ "$is_first_check_awaited" != no ]; then
        tell_host "awaits - the health check of $name"
        await "$name/checked"
      fi
      if [ "$job" = yes ]; then
        tell_host "awaits - the job $name to complete"
        await "$name/ended"
      fi
    done
    for name in $members; do
      . "$plan/members/$name/settings"
      if is_reached "$name/healthy"; then : >"$data/layers/$name/healthy-$instance"; fi
      : >"$data/layers/$name/set-up"
      : >"$data/layers/$name/up-$instance"
    done
    note_duration
  fi
  # Natively the host's flush creates this file (node/block/sandbox-script.ts).
  if [ "$boot" = vm ] && [ ! -e "$data/../installed" ]; then
    sync -f "$data"
    : >"$data/../installed"
    sync -f "$data"
  fi
  : >"$run/ready"
  tell_host ready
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
  until read -r code name status <&5; do usleep 10000; done
  if [ "$code" = stop ]; then
    stop_members
    return
  fi
  if is_on_trial && [ "$code" != supervisor ]; then
    end_trial "$name"
    return
  fi
  tell_host "failed $code $name"
  # The host quotes the last lines of the output, which must be those of this member.
  if [ "$name" != "$members" ]; then
    killall -STOP awk 2>/dev/null || :
    cat "$run/members/$name/last-lines" 2>/dev/null || :
    [ -z "$status" ] || echo "$name exited with status $status"
  fi
  case $code in
    member-unhealthy) echo "$name is unhealthy: $(tail -n 1 "$run/members/$name/check")" ;;
    member-left-down) echo "$name has no restart policy, so Docker leaves it down after a reboot" ;;
  esac
  return "${status:-1}"
}

# For the clients of a run. vm/disks.sh has given the VM its Perl.
serve_commands() {
  [ "$boot" = vm ] || exec perl "$plan/commands.pl" "/state/commands-$(hostname).sock"
  export PERL5LIB=/perl
  exec /perl/ld-linux-x86-64.so.2 --library-path /perl /perl/perl "$plan/commands.pl" "$command_port"
}

# Usage: fail_as <code>. It applies to any command of this shell that fails from now on.
# shellcheck disable=SC2064
fail_as() { trap "[ \$? = 0 ] || tell_host failed $1" EXIT; }

fail_as supervisor
read_clock
booted_at=$now
exec 5<>"$run/end"
tell_host "plan $facts"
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
[ -z "$command_port" ] || serve_commands 4>&- 5>&- &
fail_as storage
. "$plan/storage"
fail_as supervisor
is_set_up=yes
was_up=yes
for name in $members; do
  . "$plan/members/$name/settings"
  [ -e "$data/layers/$name/set-up" ] || is_set_up=no
  [ -e "$data/layers/$name/up-$instance" ] || was_up=no
done
if [ "$boot:$was_up" = set-up:yes ]; then
  tell_host set-up
  exit
fi
[ "$was_up" = yes ] || tell_host installing
# The first boot is that of `docker compose up`.
[ "$was_up" = yes ] || order=compose

for name in $members; do
  (
    trap '[ $? = 0 ] || end_guest supervisor "$name"' EXIT
    supervise "$name"
  ) &
done
(
  trap '[ $? = 0 ] || end_guest supervisor -' EXIT
  until_ready
) &
if is_on_trial; then watch_trial & fi
until_end &
# Process 1 also collects orphans while it waits. Only a trapped signal could interrupt it, and it
# traps none.
wait $!
