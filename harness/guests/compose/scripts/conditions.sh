# shellcheck shell=dash disable=SC2154 # supervisor.sh sets variables.
# How the supervisor's processes wait for each other, and report to the host.
#
# A shell gets SIGCHLD whenever a child ends, stops or continues, as all do when a host freezes its
# guest. That interrupts a blocking open, read or write, so each of them is tried again.

tell_host() { until echo "$*" >&4; do usleep 10000; done 2>/dev/null; }
report() { tell_host "member $*"; }
say() { echo "faultline: $1: $2" || :; }

# A condition is a pipe, whose readers block until it has a writer. Nothing polls.
# Usage: await <member>/<condition>. It returns once that is reached, or can no longer be.
await() {
  # A failed redirection of `:` would end the shell.
  until true 2>/dev/null <"$run/members/$1"; do usleep 1000; done
}
is_reached() { [ -e "$run/members/$1.reached" ]; }

# Ends the waits for these conditions of the present member. It may be killed and repeated.
release() {
  local condition
  for condition; do
    [ ! -e "$state/$condition.released" ] || continue
    sleep inf <>"$state/$condition" &
    : >"$state/$condition.released"
  done
}

reach() {
  local condition
  for condition; do : >"$state/$condition.reached"; done
  release "$@"
}

# Sets `now`, in hundredths of a second, without a new process.
read_clock() {
  read -r now _ </proc/uptime
  now=$((${now%.*} * 100 + 1${now#*.} - 100))
}
