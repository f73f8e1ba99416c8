# shellcheck shell=dash
# Process 1 of the VM at Level 3. It does what host.sh and boot.sh do at Level 2.
# /dev/vda is the mirrored volume, and disks.sh has built the other two disks.
set -eu
export PATH=/usr/sbin:/usr/bin:/bin
run=/dev/shm/guest
mount -t sysfs sys /sys
mount -t tmpfs tmpfs /tmp
mkdir /dev/shm
mount -t tmpfs tmpfs /dev/shm
# A virtio port takes a line at a time, and the serial console a byte.
until [ -e /dev/vport0p2 ]; do usleep 10000; done
exec >/dev/vport0p1 2>&1 4<>/dev/vport0p2
status=0
trap 'status=$?; sync; [ $status = 0 ] || echo "failed vm" >&4; echo "exit $status" >&4; sleep 0.2; reboot -f' EXIT

mount -t ext4 -o noatime,noinit_itable /dev/vda /volume
mount -t ext4 -o ro /dev/vdc /.faultline/roots/whole
cp -a /plan /tmp
# shellcheck disable=SC3045 # BusyBox has these.
ulimit -n 1048576 -l unlimited
echo 1 >/proc/sys/net/ipv4/ip_forward
ip link set lo up
ip address add 10.0.2.15/24 dev eth0
ip link set eth0 up
ip route add default via 10.0.2.2
sh /scripts/network.sh 4>&-
echo mounted >&4

mkdir $run
mkfifo $run/end
{
  # A read ends without a line while no host is connected.
  until sh /scripts/vm/clock.sh <&4 >&4; do sleep 1; done
  until echo stop >$run/end; do sleep 0.1; done
  # Docker may kill the host before every member has stopped.
  while sleep 1; do sync; done
} &

# Before its own OOM kill, the kernel would evict and read the same programs for many minutes. So this
# asks for the kill once a twentieth of the memory is left.
watch_memory() {
  { read -r _ total _ && read -r _ && read -r _ available _; } </proc/meminfo
  [ $((20 * available)) -gt "$total" ] || echo f >/proc/sysrq-trigger
}

# Tells a VM that is overloaded from one that hangs. Every period reports the percentage of its time
# in which the processor did not idle, so a frozen VM falls silent.
watch_processor() {
  local user nice system idle iowait irq softirq steal busy ticks
  read -r _ user nice system idle iowait irq softirq steal _ </proc/stat
  busy=$((user + nice + system + iowait + irq + softirq + steal))
  ticks=$((busy - last_busy + idle - last_idle))
  [ $ticks != 0 ] || return 0
  echo "load $((100 * (busy - last_busy) / ticks))" >&4
  last_busy=$busy
  last_idle=$idle
}
last_busy=0
last_idle=0

# The pipe is a timer that needs no process.
mkfifo /tmp/timer
# shellcheck disable=SC3045
until read -r -t 2 _; do
  watch_memory
  watch_processor
done <>/tmp/timer &

# Usage: supervise <whether it is a trial>
supervise() {
  FAULTLINE_BOOT=vm FAULTLINE_TRIAL=$1 unshare -pf --mount-proc busybox sh /scripts/supervisor.sh /volume/data -
}

# No client has used a volume that lacks this file.
if [ -e /volume/installed ]; then
  supervise no
  exit
fi
supervise yes
[ -e $run/discard ] || exit 0
[ ! -e /volume/installed ] || exit 1
# shellcheck disable=SC1091
. /scripts/trial.sh
discard_set_up /volume/data
find $run -mindepth 1 -maxdepth 1 ! -name end -exec rm -rf {} +
supervise no
