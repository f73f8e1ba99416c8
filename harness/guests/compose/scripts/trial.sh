# shellcheck shell=dash disable=SC2154,SC2034 # The plan and the other parts share variables.
# At Level 3 the members are set up natively and stopped, so their start in the VM is a restart that
# the user has not asked for. On a new volume that start is only a trial. If a member does not survive
# it, vm/init.sh discards the set-up, and the VM does its own. A needless discard costs only time.

# Beyond the duration of the set-up, in hundredths of a second.
trial_idle=3000

# The native set-up notes how its members behaved.
note_exit() { [ "$boot" != set-up ] || : >"$layer/exited-$instance"; }
note_duration() {
  read_clock
  [ "$boot" != set-up ] || echo $((now - booted_at)) >"$data/work/set-up-took"
}

is_on_trial() { [ "$is_trial" = yes ] && [ ! -e "$run/ready" ]; }

# One exit may be a race with another member, which the emulator has slowed down.
fails_trial() { is_on_trial && [ "$exits" -ge 2 ] && [ ! -e "$layer/exited-$instance" ]; }

# Without a port or a check, only time shows that a member runs. Docker allows 10 s.
await_trial() {
  if is_on_trial && [ -z "$set_up_ports" ] && [ ! -e "$layer/exited-$instance" ]; then sleep 10; fi
}

read_idle() {
  read -r _ idle </proc/uptime
  idle=$((${idle%.*} * 100))
}

# A member may also wait for ever. Only idle time counts, since the emulator does not stretch that.
watch_trial() {
  local idle end took=0
  read -r took 2>/dev/null <"$data/work/set-up-took" || :
  read_idle
  end=$((idle + took + trial_idle))
  while is_on_trial; do
    read_idle
    if [ "$idle" -gt "$end" ]; then
      end_guest member-unhealthy -
      return
    fi
    sleep 2
  done
}

# Usage: end_trial <the member at fault, or ->
end_trial() {
  local who="$1"
  [ "$who" != - ] || who="a member"
  say set-up "$who did not start again after the native set-up, so the VM repeats that on empty volumes"
  : >"$run/discard"
}

# Usage: discard_set_up <folder on the mirrored volume>. It keeps what the set-up has shown: which
# members turn healthy, and which stay down.
discard_set_up() {
  local own
  for own in "$1"/layers/*; do
    rm -rf "$own/files" "$own/set-up" "$own"/up-* "$own"/completed-*
  done
  find "$1" -mindepth 1 -maxdepth 1 ! -name layers -exec rm -rf {} +
}
