/** A write is in flight at a fault only if its client was waiting for it at that instant. */
import fc from "fast-check";
import t from "tap";
import { evidenceOfRun } from "../../../../chaos/run/judge-run.ts";
import { checkUnfinishedWrites } from "../../../../chaos/run/verdict/steps.ts";
import { operationsOf } from "../../../../harness/check/shared/operations.ts";
import type { HistoryLine, RunEvent } from "../../../../harness/record/types.ts";
import { PLAN } from "./settled.ts";

interface Write {
  readonly sent: number;
  readonly took: number;
  readonly type: "ok" | "fail" | "info" | "open";
}

function countsAt(faults: readonly number[], writes: readonly Write[]): readonly number[] {
  const step = {
    fault: "kill-host",
    on: "a",
    atMs: 0,
    when: null,
    forMs: null,
    intoWriteUs: 0,
  } as const;
  const events = faults.map((at, index) => {
    const fields = { state: "injected", fault: "kill-host", target: "a", step: index + 1 };
    return { at, source: "harness", what: "fault", atInjectUs: at, ...fields } as RunEvent;
  });
  const lines = writes
    .flatMap(({ sent, took, type }, op) => [
      {
        type: "invoke",
        at: sent,
        op,
        process: op,
        f: "write",
        key: `k${op}`,
        value: "v",
        role: "load",
      },
      ...(type === "open"
        ? []
        : [
            {
              type,
              at: sent + took,
              op,
              process: op,
              ...(type === "ok" ? { value: null } : { error: "status 503" }),
            },
          ]),
    ])
    .sort((left, right) => left.at - right.at) as HistoryLine[];
  const evidence = evidenceOfRun({ ...PLAN, steps: faults.map(() => step) }, { lines, events });
  return checkUnfinishedWrites(evidence, operationsOf(lines)).map(({ why }) =>
    Number.parseInt(why, 10),
  );
}

await t.test("a write that got an error long before is not in flight", async (t) => {
  const failed: Write = { sent: 10, took: 5, type: "info" };
  t.same(countsAt([12, 60], [failed]), [1, 0]);
  t.same(countsAt([12, 60], [failed, { sent: 50, took: 0, type: "open" }]), [1, 1]);
});

await t.test("the count equals that of a walk through every write", async (t) => {
  const time = fc.integer({ min: 1, max: 40 });
  const type = fc.constantFrom("ok", "fail", "info", "open");
  const writes = fc.array(fc.record({ sent: time, took: time, type }));
  const agrees = (faults: number[], all: Write[]) =>
    countsAt(faults, all).join() ===
    faults
      .map(
        (at) =>
          all.filter((it) => it.sent <= at && (it.type === "open" || it.sent + it.took > at))
            .length,
      )
      .join();
  t.doesNotThrow(() => fc.assert(fc.property(fc.uniqueArray(time), writes, agrees), { seed: 1 }));
});
