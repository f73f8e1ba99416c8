/**
 * What clients notice when one component of a Level 2 pair fails, and when the first alert comes.
 */
import { join } from "node:path";
import { type Cluster, startCluster } from "../../../chaos/index.ts";
import type { HandFault } from "../../../chaos/plan/steps.ts";
import { type Operation, operationsOf } from "../../../harness/check/shared/operations.ts";
import { readHistory } from "../../../harness/record/reader.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import type { Bench } from "./bench.ts";
import { fact, figure, type Row, unmeasured } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const STALL_MAX_MS = 300;
const ALERT_MAX_MS = 5_000;
/** A fault lasts this long, or until its first alert if that comes later. */
const FAULT_MS = 800;
const REST_MS = 600;
/** These are about the machine's load, not about the fault. */
const UNRELATED_ALERTS: readonly unknown[] = ["watcher-starved"];

const KINDS: Readonly<Record<string, (turn: number) => HandFault>> = {
  "disk error, active and standby in turns": (turn) => ({
    fault: "break-disk",
    on: turn % 2 === 0 ? "active" : "standby",
    how: "write-error",
    restart: false,
  }),
  "blackholed A-link, each in turns": (turn) => ({
    fault: "blackhole-link",
    on: "a",
    channels: [turn % 2 === 0 ? "alink0" : "alink1"],
  }),
  "lost business NIC, refused and blackholed in turns": (turn) => ({
    fault: turn % 2 === 0 ? "refuse-link" : "blackhole-link",
    on: "active",
    channels: ["lan"],
  }),
};

/** One fault, its repair and the return to redundancy. Times are on the run clock. */
export interface Turn {
  readonly from: number;
  readonly to: number;
  readonly alertMs: number;
}

export function stalls(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (out) => {
    const rows: Row[] = [];
    for (const [kind, faultOf] of Object.entries(KINDS)) {
      const cluster = await startCluster({ seed: 1, out });
      try {
        await cluster.load("reference");
        const turns: Turn[] = [];
        for (let turn = 0; turn < bench.count(10, 30); turn += 1) {
          bench.say(`stalls: ${kind}, ${turn + 1}`);
          turns.push(await oneTurn(cluster, faultOf(turn)));
        }
        rows.push(...(await rowsOf(kind, cluster, turns)));
      } catch (error: unknown) {
        rows.push(unmeasured(kind, error));
      } finally {
        await cluster.close();
      }
    }
    return rows;
  });
}

export async function oneTurn(cluster: Cluster, spec: HandFault, restMs = REST_MS): Promise<Turn> {
  const known = cluster.events().length;
  const fault = await cluster.inject(spec);
  const msTo = (at: number): number => (at - fault.at) / 1_000;
  const alert = () =>
    cluster
      .events()
      .slice(known)
      .find((event) => event.what === "alert" && !UNRELATED_ALERTS.includes(event["code"]));
  await cluster.run(FAULT_MS);
  await cluster.waitFor(() => alert() !== undefined || msTo(cluster.now()) > ALERT_MAX_MS);
  const alertMs = msTo(alert()?.at ?? Number.POSITIVE_INFINITY);
  const { hasBitten, why } = fault.proof();
  if (!hasBitten) throw new Error(`${spec.fault} did not take effect: ${why}`);
  await fault.heal();
  await cluster.waitFor("redundant", "90s");
  await cluster.run(restMs);
  return { from: fault.at, to: cluster.now(), alertMs };
}

export async function rowsOf(
  kind: string,
  cluster: Cluster,
  turns: readonly Turn[],
  stallMaxMs = STALL_MAX_MS,
): Promise<Row[]> {
  const { verdict, folder } = await cluster.finish();
  const operations = operationsOf(readHistory(join(folder, RUN_FILES.history)).lines);
  const failed = operations.filter(({ end }) => end.kind !== "ok").length;
  const resets = cluster
    .events()
    .filter(({ what }) => what === "sessions-reset")
    .reduce((sum, event) => sum + Number(event["count"]), 0);
  const atMost = (ms: number) => ({ unit: "ms", bounds: [{ of: "max", atMost: ms }] }) as const;
  const longest = turns.map((turn) => longestStallMs(operations, turn));
  const alerts = turns.map(({ alertMs }) => alertMs);
  return [
    figure(`${kind}: longest stall, including the repair`, longest, atMost(stallMaxMs)),
    figure("… time to the first alert", alerts, atMost(ALERT_MAX_MS)),
    fact(
      "… failed or indeterminate operations, resets, verdict",
      `${failed} of ${operations.length}, ${resets}, ${verdict}`,
      { target: "0, 0, pass", isMet: failed + resets === 0 && verdict === "pass" },
    ),
  ];
}

/** The probe writes at a fixed rate whatever happens, so its slowest write shows the stall. */
function longestStallMs(operations: readonly Operation[], { from, to }: Turn): number {
  let longest = 0;
  for (const { invokedAt, end } of operations) {
    if (invokedAt < from || invokedAt >= to) continue;
    longest = Math.max(longest, end.kind === "ok" ? end.at - invokedAt : Number.POSITIVE_INFINITY);
  }
  return longest / 1_000;
}
