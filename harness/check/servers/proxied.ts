/**
 * The check `proxied`: the servers under test must reach each other only through the harness's
 * proxies, or link faults would miss their traffic.
 */

import { eventsNamed } from "../../record/events.ts";
import type { CheckResult, RunEvent } from "../../record/types.ts";
import { numberField } from "../shared/events.ts";
import { counted } from "../shared/wording.ts";

/** A bypass is the adapter's mistake, not the system's. It makes the run `unknown`. */
export function checkProxied(events: readonly RunEvent[]): CheckResult {
  const name = "proxied";
  const last = eventsNamed(events, "connections").at(-1);
  const direct = last?.direct;
  if (Array.isArray(direct) && direct.length > 0) {
    const why = `link faults and delays miss these direct connections: ${direct.join(", ")}`;
    return { name, verdict: "unknown", why };
  }
  if (last === undefined || numberField(last, "proxied") === 0) {
    return { name, verdict: "unknown", why: "no node was seen to connect through a proxy" };
  }
  const connections = counted(numberField(last, "proxied"), "connection");
  const samples = counted(numberField(last, "samples"), "sample");
  return { name, verdict: "pass", why: `${connections} between nodes in ${samples}, none direct` };
}
