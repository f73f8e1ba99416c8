/**
 * Holds the checks of a request file against a naive checker, on seeded histories in the format
 * of release 0.11.0. The naive one
 * knows what the generated application stored, and when its queues delivered it.
 */
import t from "tap";
import { checkDurability } from "../../../../harness/check/durability/durability.ts";
import { interruptedWrites } from "../../../../harness/check/durability/interrupted.ts";
import { checkRequestFile } from "../../../../harness/check/durability/request-file.ts";
import { operationsOf } from "../../../../harness/check/shared/operations.ts";
import { HistoryDoor } from "../../../../harness/record/upgrade/history.ts";
import { sized } from "../../../support/size.ts";
import { generate, type Run, type Stored } from "./request-histories.ts";

const isAcknowledged = ({ attempts }: Stored): boolean => attempts.some(({ end }) => end === "ok");
const arrivals = ({ attempts }: Stored): number =>
  attempts.filter(({ end }) => end !== "fail").length;

function naiveFate(write: Stored, { reads, readAt }: Run): string {
  const asked = reads.filter(({ by }) => by !== "reply" || isAcknowledged(write));
  const counts = asked.map(({ name, by }) => {
    const copies = (write.deliveredAt[name] ?? []).filter((at) => at <= readAt).length;
    const canCount = by === "listing" || (by === "id" && arrivals(write) > 1);
    return canCount ? copies : Math.min(copies, 1);
  });
  if (counts.length === 0) return "unread";
  if (counts.every((count) => count === 0)) return isAcknowledged(write) ? "lost" : "absent";
  if (counts.includes(0)) return counts.some((it) => it > 1) ? "half-done+doubled" : "half-done";
  if (counts.some((count) => count > 1)) return "doubled";
  return isAcknowledged(write) ? "acknowledged" : "whole";
}

function naive(run: Run) {
  const writes = run.writes.filter((write) => arrivals(write) > 0);
  const having = (pattern: RegExp, among = writes) =>
    among.filter((write) => pattern.test(naiveFate(write, run))).length;
  const interrupted = run.faults.map((at) =>
    writes
      .filter(({ attempts }) =>
        attempts.some(({ from, to, end }) => end !== "fail" && from <= at && at < to),
      )
      .map((write) => `${write.id} ${naiveFate(write, run).split("+")[0]}`),
  );
  return {
    lost: having(/lost|half/, writes.filter(isAcknowledged)),
    halfDone: having(/half/) - having(/half/, writes.filter(isAcknowledged)),
    doubled: having(/doubled/),
    interrupted,
  };
}

function checked({ lines, events }: Run): ReturnType<typeof naive> {
  const door = new HistoryDoor("history");
  const admitted = lines.flatMap((line) => {
    const parsed = door.admit(line);
    if (!parsed.ok) throw new Error(parsed.why);
    return parsed.value;
  });
  const operations = operationsOf(admitted);
  const checks = checkRequestFile(operations, events);
  const failures = (name: string): number => {
    const { verdict, why = "" } = checks.find((check) => check.name === name) ?? {};
    return verdict === "fail" ? Number.parseInt(why, 10) : 0;
  };
  return {
    lost: checkDurability(operations, events).lost.acknowledged,
    halfDone: failures("atomicity"),
    doubled: failures("duplicates"),
    interrupted: interruptedWrites(operations, events).map(({ writes }) =>
      writes.map(({ id, fate }) => `${id} ${fate}`),
    ),
  };
}

await t.test("the checks agree with the naive checker", async (t) => {
  const seen = { lost: 0, halfDone: 0, doubled: 0, clean: 0 };
  for (let seed = 1; seed <= sized({ small: 150, full: 2_000 }); seed += 1) {
    const run = generate(seed, { faults: 3, writes: 40 });
    const expected = naive(run);
    const found = checked(run);
    if (JSON.stringify(found) !== JSON.stringify(expected))
      return void t.strictSame(found, expected, `seed ${seed}`);
    const kinds = (["lost", "halfDone", "doubled"] as const).filter((kind) => expected[kind] > 0);
    for (const kind of kinds.length === 0 ? (["clean"] as const) : kinds) seen[kind] += 1;
  }
  for (const [kind, runs] of Object.entries(seen)) t.ok(runs >= 5, `${runs} runs: ${kind}`);
});
