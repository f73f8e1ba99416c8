# shellcheck shell=dash disable=SC2154 # member.sh and the plan set variables.
# The health check of one member, from one start to its exit.

# The timeout ends only crun, which has put the check into a process group of its own.
run_check() {
  local process fields
  : >"$state/check.pid"
  # shellcheck disable=SC2086 # crun has its flags.
  { timeout -s KILL "$((check_timeout * slowdown))" $crun exec --pid-file "$state/check.pid" \
    --process "$own/check.json" "$name" >"$state/check" 2>&1; } 2>/dev/null && return
  read -r process <"$state/check.pid"
  read -r fields 2>/dev/null <"/proc/${process:-none}/stat" || return
  # shellcheck disable=SC2086 # The state, the parent and the group follow the name.
  set -- ${fields##*) }
  [ "$3" -le 1 ] || kill -KILL "-$3"
  return 1
}

# Sets `due` to the time of Docker's next check.
schedule_check() {
  read_clock
  due=$((now + check_interval))
  if [ "$health" = starting ] && [ "$now" -lt "$grace_end" ]; then
    due=$((now + check_start_interval))
  fi
}

# A new member is checked only at Docker's times: an earlier check could reach an entry point's
# temporary server, or create a file before the server does. A takeover must not wait for them, since
# that would be downtime, so it adds checks until the first success.
pause_before_check() {
  local end="$due" longest=100 pause
  read_clock
  if [ "$is_health_awaited:$health" = yes:starting ] && ! is_reached "$name/healthy"; then longest=5; fi
  if [ "$is_new:$has_passed" = no:no ] && [ $((now + longest)) -lt "$end" ]; then end=$((now + longest)); fi
  while [ "$now" -lt "$end" ]; do
    pause=$((end - now))
    sleep "$((pause / 100)).$((pause / 10 % 10))$((pause % 10))"
    read_clock
  done
}

# Docker's rule: a member is unhealthy after `retries` failures in a row, and those of its start
# period do not count. Nor does the failure of an added check.
watch_health() {
  local health=starting has_passed=no failures=0 grace_end due began
  read_clock
  grace_end=$((now + check_start_period))
  schedule_check
  until [ -e "$run/stopping" ]; do
    pause_before_check
    began=$now
    if run_check; then
      [ "$health" = healthy ] || report "$name" healthy
      reach healthy checked
      health=healthy
      has_passed=yes
      failures=0
    elif [ "$began" -lt "$due" ]; then
      continue
    elif [ "$health" != starting ] || [ "$began" -ge "$grace_end" ]; then
      failures=$((failures + 1))
    fi
    if [ "$health" != unhealthy ] && [ "$failures" -ge "$check_retries" ]; then
      health=unhealthy
      say "$name" "its health check fails: $(tail -n 1 "$state/check")"
      report "$name" unhealthy
      reach checked
    fi
    schedule_check
  done
}

# In the VM a check costs as much as many requests, and its timeout would only measure the emulator.
# So it runs until its first success, if it had one in the set-up.
await_health() {
  local health=starting has_passed=no grace_end due
  read_clock
  grace_end=$((now + check_start_period))
  if [ -e "$layer/healthy-$instance" ]; then
    await "$name/open"
    pause_if_new
    until run_check; do
      [ ! -s "$state/check" ] || say "$name" "not healthy yet: $(tail -n 1 "$state/check")"
      if [ "$is_new" = no ]; then sleep 1; else pause_if_new; fi
    done
    report "$name" healthy
  fi
  reach healthy checked
}

pause_if_new() {
  [ "$is_new" = yes ] || return 0
  schedule_check
  pause_before_check
}

check_health() {
  if [ ! -e "$own/check.json" ]; then
    await_trial
    reach checked
  elif [ "$boot" = vm ]; then
    await_health
  else
    watch_health
  fi
}
