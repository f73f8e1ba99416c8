/**
 * A holder's firewall refuses a peer's connection to a port without a listener. If the kernel did,
 * a service that begins to listen in between would accept it, and it would bypass the proxies.
 */
import { execa } from "execa";
import t from "tap";
import { baseRules, routeRules } from "../../../../harness/bed/containers/network/rules.ts";

const inNamespace = (script: string, input = "") =>
  execa("unshare", ["-rn", "bash", "-ec", script], { input, env: { LC_ALL: "C" } });
const skip = await inNamespace("ip link && iptables-nft-save").then(
  () => false,
  () => "needs network namespaces and iptables",
);

const SCRIPT = `iptables-nft-restore --noflush
unshare -n bash -ec '
  ip link add peer type veth peer node netns '$$'
  ip address add 192.0.2.1/24 dev peer
  ip link set peer up
  nsenter -n -t '$$' sh -c "ip address add 192.0.2.2/24 dev node && ip link set node up"
  : </dev/tcp/192.0.2.2/7000' 2>&1 | grep -om1 "Connection refused"
awk '/^Tcp: [0-9]/ { print $11, "segments reached TCP" }' /proc/net/snmp`;

await t.test("a closed port refuses a peer before the kernel's TCP does", { skip }, async (t) => {
  const route = { peer: "app", from: "192.0.2.1", to: "192.0.2.2", via: "127.77.0.1" };
  const { stdout } = await inNamespace(SCRIPT, baseRules(false) + routeRules([route]));
  t.equal(stdout, "Connection refused\n0 segments reached TCP");
});
