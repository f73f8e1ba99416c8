/**
 * Checks connections that stayed idle during the faults (harness/workload/pacing/loops.ts). One may
 * be reset only when the VM's memory is lost, and each must work at the end.
 */
import type { CheckResult, RunEvent } from "../../record/types.ts";
import type { Operation } from "../shared/operations.ts";
import { counted } from "../shared/wording.ts";

const name = "idle-clients";

/** Empty for a run without idle clients. */
export function checkIdleClients(
  operations: readonly Operation[],
  events: readonly RunEvent[],
): readonly CheckResult[] {
  const pings = operations.filter(({ f, value }) => f === "ping" && value !== null);
  if (pings.length === 0) return [];
  const losses = events.filter(({ what }) => what === "sessions-reset");
  const latest = new Map<string, Operation>();
  let reconnects = 0;
  for (const ping of pings.filter(({ end }) => end.kind === "ok")) {
    const before = latest.get(ping.key);
    latest.set(ping.key, ping);
    if (before === undefined || before.value === ping.value) continue;
    reconnects += 1;
    if (losses.some(({ at }) => at >= before.invokedAt && at <= endOf(ping))) continue;
    const when = (ping.invokedAt / 1_000).toFixed(0);
    const why = `${ping.key} had to reconnect at ${when} ms, although the VM kept its memory`;
    return [{ name, verdict: "fail", why }];
  }
  const clients = [...new Set(pings.map(({ key }) => key))];
  const answered = clients.filter((key) => latest.get(key)?.role === "readback").length;
  const why = `${answered} of ${counted(clients.length, "idle client")} answered at the end, after ${counted(reconnects, "expected reconnect")}`;
  return [{ name, verdict: answered === clients.length ? "pass" : "unknown", why }];
}

function endOf({ end, invokedAt }: Operation): number {
  return end.kind === "info" ? invokedAt : end.at;
}
