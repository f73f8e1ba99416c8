/**
 * Counts the traffic between each pair of nodes. The counters come from the firewall of each node's
 * holder, the sidecar container that owns its network namespace.
 */

import type { Flow } from "../../../record/traffic.ts";
import type { Holder } from "./holder.ts";
import { countersIn } from "./rules.ts";

/** The size of the IP and TCP headers, with the timestamp option. */
const HEADER_BYTES = 52;

/** Totals since the holders started, for each caller and callee that have exchanged traffic. */
export async function flowsOf(holders: readonly Holder[]): Promise<readonly Flow[]> {
  const ends = await Promise.all(
    holders.map(async ({ name, calls }) => {
      const saved = await calls.save();
      return { name, packets: countersIn(saved), bytes: countersIn(saved, "bytes") };
    }),
  );
  return ends.flatMap((from) =>
    ends.flatMap((to) => {
      const of = (unit: "packets" | "bytes"): readonly [calls: number, replies: number] => [
        (to[unit].get(`call ${from.name}`) ?? 0) + (to[unit].get(`udp ${from.name}`) ?? 0),
        from[unit].get(`reply ${to.name}`) ?? 0,
      ];
      const [calls, replies] = of("packets");
      const [sent, received] = of("bytes");
      const connections = to.packets.get(`proxied ${from.name}`) ?? 0;
      const bytes = sent + received - HEADER_BYTES * (calls + replies);
      const flow = { from: from.name, to: to.name, connections, calls, replies, bytes };
      return connections + calls + replies === 0 ? [] : flow;
    }),
  );
}

/** What was added between two readings. */
export function flowsBetween(before: readonly Flow[], after: readonly Flow[]): readonly Flow[] {
  return after.map((flow) => {
    const old = before.find(({ from, to }) => from === flow.from && to === flow.to);
    if (old === undefined) return flow;
    return {
      ...flow,
      connections: flow.connections - old.connections,
      calls: flow.calls - old.calls,
      replies: flow.replies - old.replies,
      bytes: flow.bytes - old.bytes,
    };
  });
}
