# shellcheck shell=dash disable=SC2012,SC2154 # The compose file sets variables, and plain names.
# A generated service (generate.ts), or with the argument `check` its health check. It leaves marks
# in a volume that its stack shares, and logs those that it finds when it starts.
count() {
  echo >>"/tmp/$1"
  number=$(wc -l <"/tmp/$1")
}
mark() { : >"/marks/$NAME.$1"; }

if [ "${1:-}" = check ]; then
  count checks
  result=$(echo "$RESULTS" | cut -c "$number")
  if [ -z "$result" ]; then
    result=$(echo "$RESULTS" | cut -c "${#RESULTS}")
    [ ! -e /tmp/stays ] || kind=final-check
  fi
  [ ! -e /tmp/sick ] || result=f
  echo "@$NAME ${kind:-check}" >/proc/1/fd/1
  mark "check-$number"
  [ "$result" = p ] || exit 1
  : >/tmp/passed
  exit
fi

count starts
echo "@$NAME start $(ls /marks | tr '\n' ' ')"
mark started
for other in $OUTLASTS; do
  until [ -e "/marks/$other.started" ]; do usleep 100000; done
done
status=$(echo "$EXITS " | cut -d ' ' -f "$number")
if [ -n "$status" ]; then
  # A dependant that did not wait for the exit would start meanwhile.
  usleep 300000
  mark "exit-$number"
  exit "$status"
fi
if [ "$TURNS_SICK" = true ]; then
  until [ -e /tmp/passed ]; do usleep 100000; done
  : >/tmp/sick
fi
: >/tmp/stays
echo "@$NAME stays"
exec sleep inf
