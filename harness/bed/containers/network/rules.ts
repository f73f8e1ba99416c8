/**
 * Builds the iptables rules of a holder, the sidecar container that owns a node's network
 * namespace. The rules act on what the node receives. Cuts drop packets. TCP connections are
 * redirected to Toxiproxy, and its onward connections are rewritten to the caller's source address.
 */
import type { CutKind } from "../../../rig/rig.ts";
import { DNS, PORTS } from "../holder/protocol.ts";

/** A peer on one network that it shares with the node. */
export interface Route {
  readonly peer: string;
  /** The peer's address. */
  readonly from: string;
  /** The node's address. */
  readonly to: string;
  /** A loopback address. A connection to it reaches the node as if it came from the peer. */
  readonly via: string;
}

/** Packet counts by rule comment, which is a kind and a peer, such as `direct db`. */
export type Counters = ReadonlyMap<string, number>;

/** Stands for any sender that is not a node. */
export const OUTSIDE = "*";

const LISTENS = "-m socket --nowildcard";
const ESTABLISHED = "-p tcp ! --syn -m conntrack --ctstate ESTABLISHED";

const counted = (what: string, peer: string): string => `-m comment --comment "${what} ${peer}"`;

function table(name: string, lines: readonly string[]): string {
  return [`*${name}`, ...lines, "COMMIT", ""].join("\n");
}

/** Chains that `routeRules` and the faults fill. */
const CHAINS = ["CUT", "MESSAGES", "LOSS", "PROXIED", "PEERS", "RESET", "INSIDE"];

/** The rules that name no peer. */
export function baseRules(mayGoOutside: boolean): string {
  // An internal network alone would still let a node reach the Docker host.
  const outgoing = [
    "-A OUTPUT -m conntrack ! --ctstate NEW -j ACCEPT",
    "-A OUTPUT -o lo -j ACCEPT",
    "-A OUTPUT -d 127.0.0.0/8 -j ACCEPT",
    "-A OUTPUT -d 224.0.0.0/3 -j ACCEPT",
    "-A OUTPUT -j INSIDE",
    `-A OUTPUT ${counted("blocked", OUTSIDE)} -j REJECT`,
  ];
  return table("filter", [
    ...CHAINS.map((chain) => `:${chain} - [0:0]`),
    "-A INPUT -i lo -j ACCEPT",
    "-A INPUT -j CUT",
    "-A INPUT -j MESSAGES",
    "-A INPUT -j LOSS",
    "-A INPUT -p tcp --syn -m conntrack --ctstate DNAT -j PROXIED",
    "-A INPUT -m conntrack --ctstate DNAT,RELATED,INVALID -j ACCEPT",
    "-A INPUT -m conntrack --ctdir REPLY -j ACCEPT",
    `-A INPUT -p udp --dport ${PORTS.echo} -j ACCEPT`,
    "-A INPUT -j PEERS",
    `-A INPUT ${ESTABLISHED} ${counted("direct", OUTSIDE)}`,
    "-A OUTPUT -j RESET",
    ...(mayGoOutside ? [] : outgoing),
  ]);
}

/** Adds routes. The rules and counters of earlier ones stay. */
export function routeRules(routes: readonly Route[]): string {
  const nat = routes.flatMap(({ from, to, via }) => [
    `-A OUTPUT -d ${via} -j DNAT --to-destination ${to}`,
    `-A POSTROUTING -m conntrack --ctorigdst ${via} -j SNAT --to-source ${from}`,
  ]);
  const filter = routes.flatMap(({ peer, from, to }) => {
    const ends = `-s ${from} -d ${to}`;
    const isNoEcho = `! --ctorigdstport ${PORTS.echo}`;
    // A sender sets PSH on the last packet of what it has written.
    const messages = Object.entries({ call: "ORIGINAL", reply: "REPLY" }).map(
      ([what, way]) =>
        `-A MESSAGES ${ends} -p tcp --tcp-flags PSH PSH -m conntrack --ctdir ${way} ${isNoEcho} ${counted(what, peer)}`,
    );
    return [
      ...messages,
      `-A PROXIED ${ends} -m conntrack ${isNoEcho} ${counted("proxied", peer)}`,
      // The sender repeats its SYN, and by then the port has a proxy.
      `-A PEERS -s ${from} -p tcp --syn ${LISTENS} -j DROP`,
      // Left to the kernel, it would reach a listener that has begun since the rule above.
      `-A PEERS -s ${from} -p tcp --syn -j REJECT --reject-with tcp-reset`,
      `-A PEERS -s ${from} ${ESTABLISHED} ${counted("direct", peer)}`,
      `-A PEERS -s ${from} -p udp ${counted("udp", peer)}`,
      `-A PEERS -s ${from} -j ACCEPT`,
      `-A INSIDE -d ${from} -j ACCEPT`,
      `-A INSIDE -d ${to} -j ACCEPT`,
    ];
  });
  return table("nat", nat) + table("filter", filter);
}

/**
 * Answers each TCP packet for these peers with a local reset, and does not send it. A closed socket
 * is then destroyed when it sends its FIN, of which the peer learns nothing. No routes: no resets.
 */
export function resetRules(routes: readonly Route[]): string {
  const rules = routes.map(
    ({ from }) => `-A RESET -d ${from} -p tcp -j REJECT --reject-with tcp-reset`,
  );
  return table("filter", [":RESET - [0:0]", ...rules]);
}

/** Starts or stops sending the node's DNS queries to its holder's filter, ahead of Docker's rule. */
export function nameFilterRules(isFiltered: boolean): string {
  const rule = `OUTPUT ! -s ${DNS.filter} -d ${DNS.docker} -p udp --dport 53 -j DNAT --to-destination ${DNS.filter}:${PORTS.names}`;
  return table("nat", [`${isFiltered ? "-I" : "-D"} ${rule}`]);
}

/** A port without a listener is not redirected, so that it still refuses connections. */
export function redirectRules(
  proxies: readonly { readonly route: Route; readonly port: number; readonly listen: number }[],
): string {
  const rules = proxies.map(
    ({ route: { from, to }, port, listen }) =>
      `-A PREROUTING ! -i lo -s ${from} -d ${to} -p tcp --dport ${port} ${LISTENS} -j DNAT --to-destination ${to}:${listen}`,
  );
  return table("nat", rules);
}

/**
 * Replaces all cuts, and resets their counters. A `jam`, the cut that delivers its bytes after the
 * heal, also drops packets: TCP resends them.
 */
export function cutRules(routes: readonly Route[], cuts: ReadonlyMap<string, CutKind>): string {
  const rules = routes.flatMap(({ peer, from }) => {
    const rule = `-A CUT -s ${from} ${counted("cut", peer)}`;
    if (cuts.get(peer) !== "refuse") return cuts.has(peer) ? `${rule} -j DROP` : [];
    return [
      // The peer's own refusals must arrive.
      `-A CUT -s ${from} -p tcp --tcp-flags RST RST -j RETURN`,
      `${rule} -p tcp -j REJECT --reject-with tcp-reset`,
      `${rule} -j REJECT`,
    ];
  });
  return table("filter", [":CUT - [0:0]", ...rules]);
}

/** Replaces all packet loss. @param percents by the peer whose packets are dropped */
export function lossRules(routes: readonly Route[], percents: ReadonlyMap<string, number>): string {
  const rules = routes.flatMap(({ peer, from }) => {
    const chance = (percents.get(peer) ?? 0) / 100;
    const random = `-m statistic --mode random --probability ${chance.toFixed(9)}`;
    return chance === 0 ? [] : `-A LOSS -s ${from} ${random} ${counted("lost", peer)} -j DROP`;
  });
  return table("filter", [":LOSS - [0:0]", ...rules]);
}

/** @param saved the output of `iptables-save -c` */
export function countersIn(saved: string, unit: "packets" | "bytes" = "packets"): Counters {
  const counters = new Map<string, number>();
  const rules = saved.matchAll(/^\[(\d+):(\d+)\].*--comment "([^"]+)"/gm);
  for (const [, packets, bytes, name = ""] of rules)
    counters.set(name, (counters.get(name) ?? 0) + Number({ packets, bytes }[unit]));
  return counters;
}
