# shellcheck shell=dash disable=SC1090,SC1091,SC2154 # supervisor.sh and the plan set variables.
# The life of one member during one boot. Each runs in a subshell of supervisor.sh.

# Sets `now`, in hundredths of a second, without a new process.
read_clock() {
  read -r now _ </proc/uptime
  now=$((${now%.*} * 100 + 1${now#*.} - 100))
}

# Returns the member's exit status, and keeps its last lines. Its user must be able to open
# /dev/stdout.
run_container() {
  {
    chmod a+rw /proc/self/fd/1
    $crun run --no-pivot --no-new-keyring --pid-file "$state/pid" --bundle "$own" "$name" <>"$input"
  } 2>&1 4>&- 5>&- | awk -v prefix="$prefix" -v file="$state/last-lines" '
    { print prefix $0; fflush(); last[NR % 30] = $0 }
    END { for (row = NR > 30 ? NR - 29 : 1; row <= NR; row++) print last[row % 30] >file }'
}

# A takeover must not wait for the check's interval, since that would be downtime. A first set-up
# does, as under Compose: an early check could reach an entry point's temporary server.
pause_before_check() {
  local pause="$check_interval"
  if [ ! -e "$state/healthy.reached" ]; then
    [ "$now" -ge "$passed_at" ] || pause=$check_start_interval
    case $is_health_awaited:$is_new:$health in
      yes:no:starting) pause=5 ;;
      yes:no:* | no:*:starting) pause=$((pause < 100 ? pause : 100)) ;;
    esac
  fi
  sleep "$((pause / 100)).$((pause / 10 % 10))$((pause % 10))"
}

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

watch_health() {
  local health=starting passed_at
  read_clock
  passed_at=$((now + check_start_period))
  until [ -e "$run/stopping" ]; do
    pause_before_check
    if [ ! -e "$state/pid" ]; then continue; fi
    if run_check; then
      read_clock
      passed_at=$now
      [ "$health" = healthy ] || report "$name" healthy
      health=healthy
      reach healthy checked
      continue
    fi
    read_clock
    if [ "$health" != unhealthy ] && [ $((now - passed_at)) -ge $((check_retries * check_interval)) ]; then
      health=unhealthy
      say "$name" "its health check fails: $(tail -n 1 "$state/check")"
      report "$name" unhealthy
      reach checked
    fi
  done
}

# In the VM a check costs as much as many requests, and its timeout would only measure the emulator.
# So it runs until its first success, if it had one in the set-up.
await_health() {
  if [ -e "$data/layers/$name/healthy-$instance" ]; then
    await "$name/open"
    until [ -e "$state/pid" ] && run_check; do
      [ ! -s "$state/check" ] || say "$name" "not healthy yet: $(tail -n 1 "$state/check")"
      sleep 1
    done
    report "$name" healthy
  fi
  reach healthy checked
}

check_health() {
  if [ ! -e "$own/check.json" ]; then
    reach checked
  elif [ "$boot" = vm ]; then
    await_health
  else
    watch_health
  fi
}

open_ports() {
  nsenter "-n$own/network" netstat -ltn 2>/dev/null | awk '$6 == "LISTEN" && $4 != "127.0.0.11:53" {
      port = $4; sub(/.*:/, "", port)
      if ($4 ~ /^(127\.|::1:)/) port = port " on loopback only"
      if (!seen[port]++) list = list ", " port
    }
    END { print list == "" ? "none" : substr(list, 3) }'
}

watch_ports() {
  local port attempt=0
  for port; do
    until nc -w 1 "$address" "$port" -e /bin/busybox true 2>/dev/null; do
      [ $((attempt % 100)) != 50 ] || echo "awaits $name port $port of $name (open: $(open_ports))" >&4
      attempt=$((attempt + 1))
      usleep $((20000 * slowdown))
    done
  done
  [ $# = 0 ] || report "$name" listening
  reach open
}

# Docker's policy. A first set-up gives up on a member that keeps exiting, to name the cause.
is_restarted() {
  if [ "$is_new:$boot" != no:native ] && [ ! -e "$run/ready" ] && [ "$exits" -ge "$set_up_attempts" ]; then return 1; fi
  case $restart in
    no) return 1 ;;
    on-failure) [ "$status" != 0 ] ;;
    on-failure:*) [ "$status" != 0 ] && [ "$exits" -le "${restart#*:}" ] ;;
  esac
}

# The guest ends with its client's member, and when its start can no longer finish.
ends_guest() {
  [ "$name" != "$client" ] || return 0
  [ ! -e "$run/ready" ] || return 1
  [ "$is_needed" = no ] || return 0
  # What ran in the set-up must also run in the VM.
  [ "$boot" = vm ] || { [ "$is_set_up" = no ] && [ "$status" != 0 ]; }
}

run_until_ended() {
  local delay=100000 exits=0 began watcher
  while :; do
    read_clock
    began=$now
    status=0
    report "$name" started
    check_health &
    watcher=$!
    run_container || status=$?
    kill "$watcher" 2>/dev/null || :
    rm -f "$state/pid"
    exits=$((exits + 1))
    if [ -e "$run/stopping" ]; then exit; fi
    if [ "$job:$status" = yes:0 ] || ! is_restarted; then return; fi
    report "$name" restarting "$status"
    read_clock
    [ $((now - began)) -lt 1000 ] || delay=100000
    usleep "$delay"
    if [ -e "$run/stopping" ]; then exit; fi
    delay=$((delay < 30000000 ? delay * 2 : 60000000))
  done
}

supervise() {
  name=$1
  own=$plan/members/$name
  state=$run/members/$name
  . "$own/settings"
  completed=$data/layers/$name/completed-$instance
  is_new=yes
  [ ! -e "$data/layers/$name/set-up" ] || is_new=no
  if [ "$was_up" = no ] || [ "$boot" = vm ]; then ports=$set_up_ports; fi
  # What ran until a failover is taken for a server, so its exit is reported.
  [ "$job:$was_up" != maybe:yes ] || job=no
  [ -n "$ports" ] || reach open
  # A completed job waits too, so that its dependants keep their order.
  for need in $needs; do
    echo "awaits $name ${need%/*} to be ${need#*/}" >&4
    await "$need"
  done
  reach started
  if [ ! -e "$completed" ]; then
    # shellcheck disable=SC2086
    if [ -n "$ports" ]; then watch_ports $ports & fi
    run_until_ended
    if [ "$status" != 0 ] || [ "$job" = no ]; then
      report "$name" exited "$status"
      if ends_guest; then echo "$name $status" >&5; else reach open checked ended; fi
      return
    fi
    sync -f "$data"
    : >"$completed"
    sync -f "$data"
  fi
  report "$name" completed
  reach completed open checked ended
}
