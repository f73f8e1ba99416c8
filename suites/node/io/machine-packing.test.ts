/**
 * A host sends batches of input entries to its VM's worker thread, and gets results back. Both are
 * packed into buffers for the trip, and must arrive unchanged.
 */
import fc from "fast-check";
import t from "tap";
import {
  packEntries,
  packResult,
  unpackEntries,
  unpackResult,
} from "../../../node/io/shared/machine/machine-packing.ts";

const count = fc.maxSafeNat();
const bytes = fc.uint8Array({ maxLength: 40 });
const place = { session: count, position: count };
const stamp = { i: count, t: count };
const SAMPLES = { seed: 1, numRuns: 100 };

await t.test("entries keep their order and every field", async (t) => {
  const segments = fc.array(fc.record({ ...place, bytes }));
  const entry = fc.oneof(
    fc.record({ kind: fc.constant("input" as const), ...stamp, segments }),
    fc.record({ kind: fc.constant("sent-through" as const), ...stamp, ...place }),
    fc.record({ kind: fc.constant("seed" as const), ...stamp, seed: bytes }),
  );
  const runs = structuredClone(fc.sample(fc.array(entry, { maxLength: 4 }), SAMPLES));
  const arrived = runs.map((run) => unpackEntries(structuredClone(packEntries(run))));
  t.strictSame(arrived, runs);
});

await t.test("a result keeps every field", async (t) => {
  const few = <Item>(item: fc.Arbitrary<Item>) => fc.array(item, { maxLength: 3 });
  const what = fc.constantFrom("accept", "data", "fin", "reset");
  const block = { volume: count, lba: count, data: bytes, sum: count };
  const result = fc.record({
    exec: count,
    flushes: count,
    writes: few(fc.record({ number: count, epoch: count, cause: count, ...block })),
    outputs: few(fc.record({ ...place, what, bytes, cause: count, barrier: count })),
    receives: few(fc.record(place)),
    ended: few(count),
    timerAt: fc.option(count),
    trap: fc.option(fc.record({ at: count, why: fc.string() })),
    chains: few(fc.record({ i: count, sum: count })),
    pages: few(fc.record({ i: count, page: count, sum: count })),
  });
  const results = structuredClone(fc.sample(result, SAMPLES));
  const arrived = results.map((sent) => unpackResult(structuredClone(packResult(sent))));
  t.strictSame(arrived, results);
});
