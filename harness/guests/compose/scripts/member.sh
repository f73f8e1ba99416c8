# shellcheck shell=dash disable=SC1090,SC1091,SC2034,SC2154 # The plan and the other parts share variables.
# The life of one member during one boot. Each runs in a subshell of supervisor.sh.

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

# As under Compose, its dependants and its check wait until its process exists.
watch_container() {
  until [ -e "$state/pid" ]; do usleep $((5000 * slowdown)); done
  reach started
  check_health
  [ -e "$own/check.json" ] || watch_other_ports
}

is_open() { nc -w 1 "$address" "$1" -e /bin/busybox true 2>/dev/null; }

# Shows that a server without a health check is back, where no boot waits for its ports. The host
# itself reports the first start of the client's member.
watch_other_ports() {
  local port
  if [ -z "$set_up_ports" ] || [ "$boot" = vm ]; then return; fi
  if [ "$exits" = 0 ] && { [ "$ports" = "$set_up_ports" ] || [ "$name" = "$client" ]; }; then return; fi
  for port in $set_up_ports; do
    until is_open "$port"; do usleep 100000; done
  done
  report "$name" listening unawaited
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
    until is_open "$port"; do
      [ $((attempt % 100)) != 50 ] || tell_host "awaits $name port $port of $name (open: $(open_ports))"
      attempt=$((attempt + 1))
      usleep $((20000 * slowdown))
    done
  done
  [ $# = 0 ] || report "$name" listening
  reach open
}

# Docker's policy.
is_restarted() {
  case $restart in
    no) return 1 ;;
    on-failure) [ "$status" != 0 ] ;;
    on-failure:*) [ "$status" != 0 ] && [ "$exits" -le "${restart#*:}" ] ;;
  esac
}

# A first set-up stops waiting for a member that keeps exiting.
keeps_exiting() {
  [ "$is_new:$boot" != no:native ] && [ ! -e "$run/ready" ] && [ "$exits" -ge "$set_up_attempts" ]
}

# The guest ends with its client's member, and when its start can no longer finish.
ends_guest() {
  [ "$name" != "$client" ] || return 0
  if [ -e "$run/ready" ] || [ "$order" = docker ]; then return 1; fi
  [ -z "$set_up_ports" ] || return 0
  if [ "$is_awaited" = yes ] && ! is_reached "$name/healthy"; then return 0; fi
  [ "$job:$is_set_up" != yes:no ] || return 0
  # What ran in the set-up must also run in the VM.
  [ "$boot:$was_down" = vm:no ]
}

# Usage: end_guest <code> <the member at fault> [<its exit status>]
end_guest() { until echo "$*" >&5; do usleep 10000; done; }

# Usage: stay_down <the arguments of end_guest>. A dependant that fails in turn passes them on.
stay_down() {
  echo "$*" >"$state/failure"
  release started healthy completed checked open ended
}

run_until_ended() {
  local delay=100000 exits=0 began watcher
  while :; do
    read_clock
    began=$now
    status=0
    report "$name" started
    watch_container &
    watcher=$!
    run_container || status=$?
    kill "$watcher" 2>/dev/null || :
    # It must report nothing after the exit.
    wait "$watcher" 2>/dev/null || :
    rm -f "$state/pid"
    exits=$((exits + 1))
    if [ -e "$run/stopping" ]; then exit 0; fi
    note_exit
    reach started
    if [ "$job:$status" = yes:0 ] || ! is_restarted || fails_trial; then return; fi
    if keeps_exiting; then
      if ends_guest; then return; fi
      release checked
    fi
    report "$name" restarting "$status"
    read_clock
    [ $((now - began)) -lt 1000 ] || delay=100000
    usleep "$delay"
    if [ -e "$run/stopping" ]; then exit 0; fi
    delay=$((delay < 30000000 ? delay * 2 : 60000000))
  done
}

# Usage: await_need <member>/<condition> <whether it is required>. Compose gives up on a dependency
# that turns unhealthy. A takeover keeps waiting, since a crash recovery may outlast the retries.
await_need() {
  tell_host "awaits $name ${1%/*} to be ${1#*/}"
  if [ "${1#*/}" = healthy ] && [ "$2:$was_up" != yes:yes ]; then
    await "${1%/*}/checked"
  else
    await "$1"
  fi
}

# Fails if a required dependency cannot reach its condition. A completed job waits too, so that its
# dependants keep their order.
await_needs() {
  local need failure
  for need in $needs; do
    await_need "$need" yes
    if is_reached "$need"; then continue; fi
    failure="member-unhealthy ${need%/*}"
    read -r failure 2>/dev/null <"$run/members/${need%/*}/failure" || :
    report "$name" left-down dependency "${need%/*}"
    # `docker compose up` would fail.
    if [ "$was_up" = no ] || ends_guest; then end_guest "$failure"; else stay_down "$failure"; fi
    return 1
  done
  for need in $optional_needs; do await_need "$need" no; done
}

# After a reboot Docker starts what was running and has a restart policy, and ignores `depends_on`.
is_started_by_docker() {
  if [ -e "$completed" ] || [ "$starts_after_reboot:$was_down" = yes:no ]; then return 0; fi
  say "$name" "Docker would not start it after a reboot, so it stays down"
  report "$name" left-down restart-policy
  if ends_guest; then end_guest member-left-down "$name"; else stay_down member-left-down "$name"; fi
  return 1
}

end_job() {
  report "$name" completed
  [ ! -e "$layer/healthy-$instance" ] || reach healthy
  reach started completed
  stay_down member-exited "$name" 0
}

supervise() {
  name=$1
  own=$plan/members/$name
  state=$run/members/$name
  layer=$data/layers/$name
  . "$own/settings"
  completed=$layer/completed-$instance
  is_new=yes
  [ ! -e "$layer/set-up" ] || is_new=no
  was_down=no
  [ ! -e "$layer/down-$instance" ] || was_down=yes
  if [ "$was_up" = no ] || [ "$boot" = vm ]; then ports=$set_up_ports; fi
  # What ran until a failover is taken for a server, so its exit is reported.
  [ "$job:$was_up" != maybe:yes ] || job=no
  [ -n "$ports" ] || reach open
  if [ "$order" = docker ]; then is_started_by_docker || return 0; else await_needs || return 0; fi
  if [ -e "$completed" ]; then
    end_job
    return
  fi
  # If the trial fails, the next boot must still know that it may stay down.
  [ "$was_down:$is_trial" != yes:no ] || rm -f "$layer/down-$instance"
  # shellcheck disable=SC2086
  if [ -n "$ports" ]; then watch_ports $ports & fi
  run_until_ended
  if [ "$status" = 0 ] && [ "$job" != no ]; then
    if is_reached "$name/healthy"; then : >"$layer/healthy-$instance"; fi
    sync -f "$data"
    : >"$completed"
    sync -f "$data"
    end_job
    return
  fi
  report "$name" exited "$status"
  if ends_guest; then
    end_guest member-exited "$name" "$status"
    return
  fi
  # A full volume must not end the guest here.
  true 2>/dev/null >"$layer/down-$instance" || :
  stay_down member-exited "$name" "$status"
}
