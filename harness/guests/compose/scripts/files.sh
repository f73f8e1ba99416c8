#!/bin/sh
# Lets a run find the changes to files that a crash has undone. ../files/exchange.ts lists its files.
# Usage: files.sh <folder on the mirrored volume>
set -u
umask 0
exchange=/state/files
mkdir -p "$exchange" && cd "$1" || exit

# Usage: look <reply>
look() {
  busybox xargs -0 -r /usr/bin/stat -c '%i:%.6W %s %.6Z %n' <"$exchange/paths" >"$exchange/part"
  mv "$exchange/part" "$exchange/$1"
}

if [ -e "$exchange/watching" ] && [ ! -e "$exchange/at-boot" ]; then look at-boot; fi

# A new pipe, since a host that hangs still has the old one open.
rm -f "$exchange/requests"
mkfifo "$exchange/requests"
watcher=
while read -r request; do
  [ -z "$watcher" ] || kill -s KILL "$watcher"
  watcher=
  if [ "$request" = look ]; then
    look now
  else
    node "${0%/*}/../files/main.js" ../installed &
    watcher=$!
  fi
done <>"$exchange/requests"
