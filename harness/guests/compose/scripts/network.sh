# shellcheck shell=dash disable=SC1090,SC1091,SC2154 # The plan sets variables.
# Gives each member a network namespace on one bridge. The kernel forwards the guest's ports inwards
# and the members' calls outwards, so no process lies on the path of a request.
set -eu
plan=/tmp/plan
. "$plan/settings"
# It caches nothing, since a container's address changes when it restarts. Members have no IPv6.
resolver="dnsmasq --conf-file=/dev/null --pid-file= --user=root --group=root --bind-interfaces
  --no-hosts --cache-size=0 --filter-AAAA"

ip link add guest type bridge
ip address add "$gateway/24" dev guest
ip link set guest up
iptables-nft-restore --noflush <"$plan/forwarding"
# Docker's resolver listens only on this namespace's loopback.
$resolver --listen-address="$gateway"

for name in $members; do
  own=$plan/members/$name
  . "$own/settings"
  link=member${address##*.}
  : >"$own/network"
  # BusyBox cannot name a link's peer. In a new namespace that is always veth0.
  unshare -n sh -ec "mount --bind /proc/self/ns/net $own/network
    ip link add $link type veth
    ip link set $link netns $$
    ip link set veth0 name eth0
    ip address add $address/24 dev eth0
    ip link set lo up
    ip link set eth0 up
    ip route add default via $gateway"
  ip link set "$link" master guest
  ip link set "$link" up
  # Programs such as nginx ask Docker's resolver by its address, and ignore /etc/hosts.
  # shellcheck disable=SC2086
  nsenter "-n$own/network" $resolver --listen-address=127.0.0.11 --no-resolv --server="$gateway" \
    --addn-hosts="$own/hosts"
done
