#!/usr/bin/env bash
# Compares the lag that `limits --load` predicts with that of a real recovery site.
# The same bursts of pgbench run on a plain disk under iostat, and on `--guest postgres`.
# Usage, as root and after a build: unshare --mount recovery-lag.sh <new folder>
# shellcheck disable=SC2030,SC2031 # Each half has its own port.
set -euo pipefail
cli=$(realpath "$(dirname "$0")/../../../../harness/cli/bin.js")
servers=(/usr/lib/postgresql/*/bin)
export PATH=$PATH:${servers[-1]} PGHOST=127.0.0.1 PGPORT=27461 PGUSER=postgres PGCONNECT_TIMEOUT=2
mkdir -m 755 "$1"
cd "$1"
echo "insert into notes values (repeat('x', 8000))" >insert.sql

prepare() {
  psql --quiet --command "create table notes (body text); alter table notes alter body set storage external"
}

bursts() {
  for seed in 1 2; do
    pgbench --no-vacuum --file insert.sql --client 8 --rate 150 --time 5 --random-seed "$seed" 2>&1 | grep ^tps
    sleep 10
  done
}

record() (
  PGPORT=$((PGPORT + 1))
  truncate --size 512M disk
  mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 disk
  mkdir plain
  mount -o loop disk plain
  trap 'runuser -u postgres -- pg_ctl -D plain/data -s -m immediate stop; umount plain; rm disk' EXIT
  chown postgres plain
  runuser -u postgres -- initdb --no-sync --auth trust plain/data >/dev/null
  runuser -u postgres -- pg_ctl -D plain/data -s -l plain/log -o "-k ''" start
  prepare
  sync --file-system plain
  iostat -dxt "$(findmnt --noheadings --output SOURCE plain)" 1 32 >iostat.txt &
  bursts
  wait
)

replicate() (
  node "$cli" up --guest postgres --dr 30ms --port "$PGPORT" --cluster lag --failure-timeout 3s >up.log 2>&1 &
  cluster=$!
  trap 'kill "$cluster"; wait "$cluster" || true' EXIT
  until node "$cli" status --cluster lag 2>&1 | grep streaming >/dev/null; do
    kill -0 "$cluster"
    sleep 1
  done
  prepare
  sleep 3
  # The fault limits the payload. With packet headers this is 10 Mbit/s.
  node "$cli" fault delay-link --cluster lag --on dr --channels wan --bandwidth 9.56Mbit
  bursts
)

record &
recording=$!
replicate
wait "$recording"
# An undecided answer exits with 2, and still gives the lag.
node "$cli" limits --rtt 30ms --bandwidth 10Mbit --load iostat.txt --objective "rpo < 15m" || (($? == 2))
echo "The recovery site's worst lag on the thin link:"
find .faultline -name events.ndjson -exec sed -n '/"delay-link"/,$p' {} + | grep -o '"worstMs":[0-9]*' | sort -t: -k2 -n | tail -1
