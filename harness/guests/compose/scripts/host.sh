# shellcheck shell=dash
# The main process of a host's container. It prepares all that a takeover would otherwise wait for,
# and runs the host's agent.
# Usage: host.sh <host>
set -eu
export PATH="$PATH:/usr/sbin:/sbin"
scripts=${0%/*}
plan=/tmp/plan

node "$scripts/../prepare/main.js"
for variable in $(env | sed -n 's/^\(FAULTLINE_MANIFEST[_0-9]*\)=.*/\1/p'); do unset "$variable"; done
# No agent runs yet, which could add the remedy.
trap 'echo "The members got no devices or network. The engine needs loop, bridge, veth and nftables in its kernel, and must not be rootless." >&2' EXIT
cp /sbin/docker-init "$plan/init"
# set-up.sh deletes no root that is locked.
while read -r root; do flock -sF "$root" busybox sleep inf & done <"$plan/roots"

# Only the image of Level 3 has this kernel. The disks are built beside the native set-up.
if [ -e /opt/faultline-vm/kernel ]; then
  install -d -m 700 /state/vm
  # Compose would refuse to pass a device that the machine lacks. This file then only fails to open.
  case ${FAULTLINE_ACCELERATOR:-} in
    auto | kvm) if mknod -m 660 /dev/kvm c 10 232; then chown node:65534 /dev/kvm; fi ;;
  esac
  exec 8>/state/vm/hosts
  {
    unshare -m sh "$scripts/vm/disks.sh" >/tmp/disks 2>&1 || :
    mv /tmp/disks /tmp/disks-built
  } &
fi

# Tells the host whether its peer stops too, and waits (node/qemu/stop-requests.ts).
stop_vm() {
  [ -S /tmp/vm.sock ] || return 0
  local peer=stays
  flock -u 8
  if flock -w 1 /state/vm/hosts sleep 0; then peer=stops; fi
  node -e 'net.connect("/tmp/vm.sock").on("error", () => {}).resume().write(process.argv[1])' $peer
}

# A container gets no nodes for loop devices, and the kernel may hand out any number.
for number in $(seq 0 255); do mknod -m 600 "/dev/loop$number" b 7 "$number"; done
sh "$scripts/network.sh"
trap - EXIT

# `docker compose down` is no power loss: the guest stops first, while its disk still works.
# boot.sh reads the pipe, and holds the lock until the guest's writes are on the mirror.
mkfifo "$plan/stop"
exec 3<>"$plan/stop"
trap 'echo >&3; flock "$plan/lock" sleep 0; stop_vm; exit 0' TERM

# The host is the same user as the controller, which reads its disk. Only its sandbox becomes root.
chown node "/proc/$$/fd/1"
/usr/bin/setpriv --reuid=node --regid=node --clear-groups \
  --inh-caps=+setuid,+setgid --ambient-caps=+setuid,+setgid faultline-agent "$1" 3>&- &
wait $!
