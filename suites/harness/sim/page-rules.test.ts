/**
 * The simulator's invariants on a host's persisted metadata. Its page holds the protocol state, and
 * its applied record counts the VM's writes that the disk has. The invariants compare these with
 * the peer's and with their earlier contents (docs/internals/protocol/invariants.md).
 *
 * The states are built by hand with forged.ts: `look` builds one host and `pair` builds both. X and
 * Y are blocks, and an epoch is the writes between two flushes. The `arbiter` is the quorum
 * service.
 *
 * A host's `right` is what it may do without its peer. With `sole` it is standalone, and with
 * `open` it may ask the quorum service for a grant. `elected` may continue without a grant, while
 * its peer, `ceded`, may not. T5 is the transition from those two to `open`, and T6 is the reverse.
 * D7 and D17 are outcomes of a reconnect: a delta resync, and a refusal of an impossible state.
 */
import t from "tap";
import {
  appliedTrue,
  clearedWhenEqual,
  epochKept,
  mapsJoined,
} from "../../../harness/systems/pair/invariants/copies.ts";
import type { BlockKey } from "../../../harness/systems/pair/invariants/disk-image.ts";
import {
  counterMonotone,
  lineage,
  singleArbiter,
  staleNeverBoots,
} from "../../../harness/systems/pair/invariants/pages.ts";
import { OrphanWatch } from "../../../harness/systems/pair/invariants/rights.ts";
import type { CopyState } from "../../../node/core/disk/page.ts";
import {
  ARBITER,
  BOOT,
  type Forged,
  GEN,
  ledger,
  look,
  NEXT,
  NOTHING_DONE,
  pageOf,
  pair,
  RUNS,
  sumOf,
  watchFor,
  write,
  X,
  Y,
} from "./forged.ts";

await t.test("applied-true", (t) => {
  const guestWrites = ledger();
  const checked = (
    number: number,
    sums: Readonly<Record<BlockKey, number>>,
    more: Forged & { readonly isApplied?: boolean } = {},
  ): string | null => {
    const { isApplied = false, ...forged } = more;
    const host = look("b", { sums, applied: { boot: BOOT.id, number }, ...forged });
    return appliedTrue(host, guestWrites, new Map(), { isApplied, blocks: [X] });
  };
  const old = { [X]: sumOf(1), [Y]: sumOf(2) };
  t.match(checked(3, old), /b records 3 writes as applied but holds an older block 0\/7/);
  t.equal(checked(2, old), null, "the third write will be resent");
  t.equal(checked(2, { ...old, [X]: sumOf(3) }), null, "overwritten by a later version");
  t.match(checked(2, { [X]: sumOf(1) }, { isApplied: true }), /holds an older block 0\/8/);
  t.equal(checked(2, old, { isApplied: true }), null);
  t.equal(
    checked(3, old, { copy: "inconsistent" }),
    null,
    "a resync target receives blocks in any order",
  );
  t.end();
});

await t.test("epoch-order, when a block reverts", (t) => {
  const guestWrites = ledger();
  const checked = (
    sums: Readonly<Record<BlockKey, number>>,
    before: number | null,
  ): string | null =>
    epochKept(look("b", { sums }), guestWrites, { blocks: [X], before: [before] });
  const later = { id: "c".repeat(32), n: 2 };
  const writes = [write(1, 1, X, 5), write(2, 2, X, 6), write(3, 3, Y, 7)];
  guestWrites.begin(later);
  guestWrites.execute(later, { ...NOTHING_DONE, writes, flushes: 3 });
  t.match(
    checked({ [X]: sumOf(5), [Y]: sumOf(7) }, sumOf(6)),
    /b holds epoch 3 and lacks block 0\/7 of epoch 2/,
  );
  t.equal(checked({ [X]: sumOf(5), [Y]: sumOf(2) }, sumOf(6)), null, "epoch 3 is not there either");
  t.equal(checked({ [X]: sumOf(6), [Y]: sumOf(7) }, sumOf(5)), null);
  t.end();
});

await t.test("epoch-order, when the guest repeats a block's contents", (t) => {
  // The disk goes from X's first write to its second, which looks like a step back from the third.
  const checked = (lastValue: number): string | null => {
    const guestWrites = ledger();
    const later = { id: "c".repeat(32), n: 2 };
    const early = [write(1, 1, X, 5), write(2, 1, Y, 7), write(3, 2, X, 6)];
    const writes = [...early, write(4, 3, X, 5), write(5, 4, Y, lastValue)];
    guestWrites.begin(later);
    guestWrites.execute(later, { ...NOTHING_DONE, writes, flushes: 4 });
    const host = look("b", { sums: { [X]: sumOf(6), [Y]: sumOf(lastValue) } });
    return epochKept(host, guestWrites, { blocks: [X], before: [sumOf(5)] });
  };
  t.equal(checked(7), null, "Y had these contents in epoch 1");
  t.match(checked(8), /b holds epoch 4 and lacks block 0\/7 of epoch 3 again/);
  t.end();
});

await t.test("lineage", (t) => {
  const checked = (low: Forged, high: Forged): string | null => lineage(pair(low, high));
  t.match(checked({}, { gen: NEXT }), /different generations: open in 3 and open in 4/);
  t.match(
    checked({ right: "elected", gen: NEXT }, { right: "ceded" }),
    /generations: elected in 4/,
  );
  t.match(checked({ right: "ceded", gen: NEXT }, {}), /different generations/);
  t.equal(checked({}, {}), null);
  t.equal(checked({}, { gen: NEXT, right: "sole" }), null);
  t.equal(checked({ right: "elected" }, { right: "ceded" }), null);
  t.equal(checked({}, { gen: NEXT, parent: GEN, right: "ceded" }), null, "half-done T6");
  t.equal(checked({ gen: NEXT, parent: GEN }, { right: "ceded" }), null, "half-done T5");
  const found: string[] = [];
  const watch = watchFor((name) => found.push(name));
  watch.effect("a", { kind: "mark", mark: "reconnect-D7" });
  t.same(found, []);
  watch.effect("a", { kind: "mark", mark: "reconnect-D17" });
  t.same(found, ["lineage"], "correct hosts never reach this verdict");
  t.end();
});

await t.test("single-arbiter", (t) => {
  const other = { ...ARBITER, service: "q2" };
  t.match(singleArbiter(pair({}, { arbiter: other })), /two quorum services: q1 and q2/);
  t.match(singleArbiter(pair({}, { arbiter: null })), /two quorum services: q1 and none/);
  t.equal(singleArbiter(pair({}, { arbiter: { ...ARBITER, counter: 2 } })), null);
  t.equal(singleArbiter(pair({}, { arbiter: other, gen: NEXT })), null, "of another generation");
  t.end();
});

await t.test("stale-never-boots", (t) => {
  const checked = (copy: CopyState, running = true): string | null =>
    staleNeverBoots(look("a", { copy, peek: { running } }));
  t.match(checked("inconsistent"), /a runs the VM on a copy that is inconsistent/);
  t.match(checked("behind"), /on a copy that is behind/);
  t.equal(checked("ahead"), null);
  t.equal(checked("behind", false), null);
  t.end();
});

await t.test("maps-joined", (t) => {
  const checked = (source: Forged): string | null => {
    const { hosts } = pair({ right: "ceded", copy: "inconsistent" }, { right: "sole", ...source });
    const [target] = hosts;
    return target === undefined ? "no host" : mapsJoined(target, hosts, [X]);
  };
  t.match(checked({}), /a clears its intent for the extent of block 0\/7/);
  t.match(checked({ right: "open", dirty: [X] }), /which its source has not marked/);
  t.equal(checked({ dirty: [X] }), null);
  t.end();
});

await t.test("cleared-when-equal", (t) => {
  const guestWrites = ledger();
  const checked = (
    low: Forged,
    cold: readonly BlockKey[],
    differing: readonly BlockKey[],
    high: Forged = {},
  ) => {
    const { hosts } = pair(low, high);
    const [host] = hosts;
    const cleared = { cold, differing: new Set(differing) };
    return host === undefined ? "no host" : clearedWhenEqual(host, hosts, guestWrites, cleared);
  };
  const older = { sums: { [X]: sumOf(1) } };
  t.match(checked(older, [0], [X]), /a clears its intent for block 0\/7, which differs/);
  t.equal(checked(older, [64], [X]), null, "of another extent");
  t.equal(checked(older, [0], []), null);
  t.equal(checked({ ...older, right: "sole" }, [0], [X]), null, "the dirty map has it");
  const newer = { sums: { [X]: sumOf(3) } };
  const remembered = { ...newer, intents: [X] };
  t.equal(checked(older, [0], [X], remembered), null, "written since at the other host");
  t.match(checked(older, [0], [X], newer), /differs/, "but no intent bit covers that write");
  t.match(
    checked(newer, [0], [X], { ...older, intents: [X] }),
    /differs/,
    "the other host lacks it",
  );
  t.end();
});

// 1. The guest writes a block for the first time. 2. Both hosts lose power. a's disk has part of
// the bytes and no checksum entry; b's has nothing. 3. They reconnect. Both read zeros there, so
// nothing differs and both clear their intents.
await t.test("cleared-when-equal, after a first write that the power failure tore", (t) => {
  const checked = (high: Forged): string | null => {
    const torn = { sums: { [X]: sumOf(9) }, unwritten: [X] };
    const { hosts } = pair(torn, high);
    const [host] = hosts;
    const cleared = { cold: [0], differing: new Set([X]) };
    return host === undefined ? "no host" : clearedWhenEqual(host, hosts, ledger(), cleared);
  };
  t.equal(checked({}), null, "both read zeros");
  t.match(checked({ sums: { [X]: sumOf(1) } }), /block 0\/7, which differs/, "b has the write");
  t.end();
});

await t.test("counter-monotone", (t) => {
  const page = (counter: number, instance = ARBITER.instance) =>
    pageOf({ arbiter: { ...ARBITER, counter, instance } });
  t.match(counterMonotone("a", page(2), page(1)), /a acts on record 1 of q1 after record 2/);
  t.equal(counterMonotone("a", page(2), page(2)), null);
  t.equal(
    counterMonotone("a", page(2), page(1, "2".repeat(32))),
    null,
    "a new instance of the service starts again",
  );
  t.equal(counterMonotone("a", null, page(1)), null);
  t.end();
});

await t.test("no-orphan-vm", (t) => {
  const session = { id: "s", peerRight: "sole" as const, peerGen: null, sent: 3, received: 3 };
  const watch = new OrphanWatch();
  const at = (now: number, peek: Forged["peek"] = { ...RUNS, session }): string | null =>
    watch.check(pair({ peek: { ...RUNS, session } }, { peek }, { now }), 100);
  t.equal(at(0), null, "one VM is about to stop");
  t.match(at(101), /both hosts run the VM/);
  t.equal(at(102, { session }), null);
  t.equal(at(103), null, "the grace period restarts");
  t.equal(at(300, { ...RUNS, session: null }), null, "they have not reconnected");
  t.end();
});
