/** Property: the durability checker reports exactly the acknowledged writes that a store lost. */
import fc from "fast-check";
import t from "tap";
import { checkDurability } from "../../../../harness/check/durability/durability.ts";
import type { Operation, OperationEnd } from "../../../../harness/check/shared/operations.ts";

const ATTEMPTS = fc.array(
  fc.record({
    f: fc.constantFrom("write", "cas", "append", "append"),
    list: fc.nat(2),
    outcome: fc.constantFrom("ok", "ok", "fail", "info-applied", "info-dropped"),
    duration: fc.nat(30),
  }),
  { minLength: 1, maxLength: 25, size: "max" },
);
const COMMON = { process: 0, expected: null, site: null } as const;
const SEEDED = { seed: 1, numRuns: 200 };

/** Overlapping writes, and those among them that took effect. */
const STORES = ATTEMPTS.map((attempts) => {
  const writes = attempts.map(({ f, list, outcome, duration }, op): Operation => {
    const at = op * 10 + duration;
    const ends: Record<string, OperationEnd> = {
      ok: { kind: "ok", at, value: null },
      fail: { kind: "fail", at, error: "refused" },
    };
    const key = f === "append" ? `list${list}` : `key${op}`;
    const end = ends[outcome] ?? { kind: "info" };
    return { ...COMMON, op, f, key, value: `v${op}`, role: "load", invokedAt: op * 10, end };
  });
  const applied = writes.filter(
    ({ op, end }) => end.kind === "ok" || attempts[op]?.outcome === "info-applied",
  );
  return { writes, applied, acknowledged: writes.filter(({ end }) => end.kind === "ok") };
}).filter(({ acknowledged }) => acknowledged.length > 0);

function readBack(
  writes: readonly Operation[],
  kept: readonly Operation[],
  at: number,
): Operation[] {
  return [...new Set(writes.map(({ key }) => key))].map((key, index) => {
    const values = kept.filter((write) => write.key === key).map(({ value }) => value ?? "");
    const f = key.startsWith("list") ? "list" : "read";
    const end = { kind: "ok", at, value: f === "list" ? values : (values[0] ?? null) } as const;
    return { ...COMMON, op: at + index, f, key, value: null, role: "readback", invokedAt: at, end };
  });
}

await t.test("a store that keeps its acknowledged writes passes, with all of them checked", (t) => {
  const property = fc.property(STORES, ({ writes, applied, acknowledged }) => {
    const { check, checked } = checkDurability(
      [...writes, ...readBack(writes, applied, 1_000)],
      [],
    );
    return check.verdict === "pass" && checked === acknowledged.length;
  });
  t.doesNotThrow(() => fc.assert(property, SEEDED));
  t.end();
});

await t.test("any removed or changed write is reported, even if it was read earlier", (t) => {
  const property = fc.property(STORES, fc.boolean(), fc.boolean(), (store, isChanged, wasRead) => {
    const { writes, applied, acknowledged } = store;
    const before = [...writes, ...(wasRead ? readBack(writes, applied, 1_000) : [])];
    return acknowledged.every((victim) => {
      const kept = applied.filter((write) => write !== victim);
      if (isChanged) kept.push({ ...victim, value: `${victim.value}?` });
      const { check, lostOperations } = checkDurability(
        [...before, ...readBack(writes, kept, 2_000)],
        [],
      );
      return check.verdict === "fail" && lostOperations.join() === String(victim.op);
    });
  });
  t.doesNotThrow(() => fc.assert(property, SEEDED));
  t.end();
});

await t.test("failed read-backs name the system's commonest error", async (t) => {
  const whyOf = (...ends: readonly OperationEnd[]): string => {
    const operations = ends.flatMap((end, op): Operation[] => {
      const write = { ...COMMON, op, f: "write", key: `k${op}`, value: "v", role: "load" } as const;
      const read = { ...write, op: 100 + op, f: "read", value: null, role: "readback" } as const;
      const acknowledged = { kind: "ok", at: 1, value: null } as const;
      return [
        { ...write, invokedAt: 0, end: acknowledged },
        { ...read, invokedAt: 2, end },
      ];
    });
    return checkDurability(operations, []).check.why;
  };
  const gone = { kind: "info", error: "no such table" } as const;
  const busy = { kind: "fail", at: 3, error: "busy" } as const;
  const unsent = { ...busy, error: "NOT_CONNECTED" };
  const found = (value: string | null): OperationEnd => ({ kind: "ok", at: 3, value });
  t.match(whyOf(busy, gone, gone), /3 writes failed.*commonest error: "no such table" \(2 reads\)/);
  t.match(whyOf(unsent, unsent, gone), '"no such table" (1 read)');
  t.match(whyOf(unsent, unsent), '"NOT_CONNECTED" (2 reads)');
  t.match(whyOf(found(null), busy), /1 lost.*"busy" \(1 read\)/);
  t.notMatch(whyOf(found("v")), "error");
});
