/** Divergence counts corrupt blocks, and every acknowledged write that has one copy. */
import { join } from "node:path";
import t, { type Test } from "tap";
import {
  assertGates,
  type ClusterOptions,
  type FaultStep,
  startCluster,
} from "../../../chaos/index.ts";
import { solePeriods } from "../../../harness/check/pair/sole-periods.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import { readEvents, readHistory } from "../../../harness/record/reader.ts";
import { readVerdict } from "../../../harness/record/verdict-file.ts";

async function runOf(t: Test, options: ClusterOptions, fault: FaultStep) {
  const cluster = await startCluster({ bed: "sim", seed: 1, out: t.testdir(), ...options });
  t.teardown(() => cluster.close());
  await cluster.load();
  const { at } = await cluster.inject(fault);
  const result = await cluster.finish();
  const { lines } = readHistory(join(result.folder, "history.ndjson"));
  const { lines: events } = readEvents(join(result.folder, "events.ndjson"));
  const { from = 0, until = 0 } = solePeriods(events).at(-1) ?? {};
  const replies = lines.flatMap((line) => (line.type === "ok" && line.at <= until ? line.at : []));
  return { result, at, events, replies, from };
}

await t.test("corrupt blocks differ from the fault until their repair", async (t) => {
  const rot = {
    fault: "rot-disk",
    on: "standby",
    blocks: 5,
    restart: false,
    forMs: 2_000,
  } as const;
  const { result, at, events } = await runOf(t, { workload: "bulky" }, rot);
  const repairedAt = eventsNamed(events, "repaired").at(-1)?.at ?? 0;
  t.match(result.divergence, {
    peakBlocks: 5,
    durationMs: (repairedAt - at) / 1_000,
    endBlocks: 0,
  });
  assertGates(result, { maxDivergenceBlocks: 5 });
  const stored = readVerdict(join(result.folder, "verdict.json"));
  t.match(
    stored,
    { verdict: "pass", gates: [{ verdict: "pass" }] },
    "a gate that held is recorded",
  );
  t.throws(() => assertGates(result, { maxDivergenceBlocks: 0 }), /peak divergence 5 blocks/);
});

for (const fault of ["blank-disk", "old-disk"] as const) {
  await t.test(`after ${fault}, the earlier writes have one copy too`, async (t) => {
    const { result, replies } = await runOf(
      t,
      { workload: "probe" },
      { fault, on: "standby", forMs: 500 },
    );
    t.equal(result.divergence.peakWrites, replies.length);
  });
}

await t.test("a workload's own writes count", async (t) => {
  const restart = { fault: "restart-host", on: "standby", forMs: 500 } as const;
  const { result, replies, from } = await runOf(t, { guest: "sqlite", workload: "set" }, restart);
  t.equal(result.divergence.peakWrites, replies.filter((at) => at > from).length);
  t.notOk(result.divergence.hasUncountedWrites);
});
