/**
 * The simulator asserts invariants on the two hosts that mirror a VM. Here each invariant fails on
 * a hand-built bad state, and holds on a similar correct one. It returns a message, or null if it
 * holds. A test is named after its invariant (docs/internals/protocol/invariants.md).
 *
 * The states come from forged.ts. `look` builds one host and `pair` builds both. `peek` is a host's
 * in-memory state, `page` its persisted metadata, and `sums` the checksums of its blocks. `ledger`
 * records the VM's writes: block X in epoch 1, Y in epoch 2, and X again in epoch 3. An epoch is
 * the writes between two flushes.
 *
 * A host's `right` is what it may do without its peer. With `sole` it is standalone, and with
 * `open` it may ask the quorum service for a grant. `elected` may continue without a grant, while
 * its peer, `ceded`, may not. With `none` its copy is not trusted.
 */

import t from "tap";
import {
  bootHoldsAcknowledged,
  newestBootRuns,
} from "../../../harness/systems/pair/invariants/acknowledged.ts";
import {
  dirtyBeforeAck,
  epochOrder,
  epochSubmitted,
  intentFirst,
  learnTorn,
  noSilentDivergence,
  peerCurrent,
} from "../../../harness/systems/pair/invariants/copies.ts";
import type { BlockKey } from "../../../harness/systems/pair/invariants/disk-image.ts";
import {
  intakeHasRight,
  promiseCoversLease,
  replyHasLease,
} from "../../../harness/systems/pair/invariants/intake.ts";
import { oneGrant, oneRight, oneRunner } from "../../../harness/systems/pair/invariants/rights.ts";
import { RULES } from "../../../harness/systems/pair/invariants/rules.ts";
import { sessionTruth } from "../../../harness/systems/pair/invariants/session-truth.ts";
import { ReadWatch } from "../../../harness/vm/sim/program/guest-reads.ts";
import type { Right } from "../../../node/core/disk/page.ts";
import type { HostEffect } from "../../../node/core/pair/contract/contract.ts";
import type { QuorumRecord } from "../../../node/core/quorum/messages.ts";
import {
  BOOT,
  data,
  type Forged,
  GEN,
  ledger,
  look,
  NEXT,
  NOTHING_DONE,
  OUTPUT,
  pageOf,
  pair,
  RUNS,
  sumOf,
  write,
  X,
  Y,
} from "./forged.ts";

await t.test("one-runner", (t) => {
  t.match(oneRunner(pair({ peek: RUNS }, { peek: RUNS })), /a \(open\) and b \(open\) both/);
  t.equal(
    oneRunner(pair({ peek: RUNS }, { peek: { ...RUNS, mayAcceptInput: () => false } })),
    null,
  );
  t.equal(oneRunner(pair({ peek: RUNS }, { peek: null })), null);
  t.end();
});

await t.test("one-right", (t) => {
  for (const [low, high] of [
    ["sole", "sole"],
    ["elected", "elected"],
    ["sole", "elected"],
    ["open", "elected"],
    ["ceded", "ceded"],
  ] as const) {
    t.equal(
      oneRight(pair({ right: low }, { right: high })),
      `the persisted rights conflict: ${low} and ${high}`,
    );
  }
  t.equal(oneRight(pair({ right: "sole" }, { right: "open" })), null);
  t.equal(oneRight(pair({ right: "elected" }, { right: "ceded" })), null);
  t.end();
});

await t.test("one-grant", (t) => {
  const blank = { cluster: "c", vm: "vm1", counter: 1, instance: "1".repeat(32) };
  const ungranted: QuorumRecord = { ...blank, gen: GEN, holder: null, from: null };
  const toArmed: QuorumRecord = { ...blank, gen: NEXT, holder: "a", from: GEN };
  const toSole: QuorumRecord = { ...blank, gen: NEXT, holder: "b", from: GEN };
  const checked = (record: QuorumRecord): string | null =>
    oneGrant(pair({ right: "open" }, { right: "sole", gen: NEXT }, { record }));
  t.match(checked(ungranted), /would still grant the generation of a/);
  t.match(checked(toArmed), /has granted the same generation to a/);
  t.equal(checked(toSole), null);
  t.end();
});

const RUN_INPUT: HostEffect = { kind: "machine-run", vmBoot: BOOT, entries: [] };

await t.test("intake-has-right", (t) => {
  const checked = (forged: Forged): string | null =>
    intakeHasRight(pair(forged, {}), "a", RUN_INPUT);
  t.match(checked({ peek: { leaseUntil: 999.9 } }), /without a lease/);
  t.match(checked({ right: "ceded" }), /without a lease/);
  t.match(checked({ right: "sole", copy: "behind" }), /on a copy that is behind/);
  t.match(checked({ right: "none" }), /with no right/);
  t.equal(checked({ peek: { leaseUntil: 1_000.1 } }), null);
  t.equal(checked({ right: "sole", copy: "ahead" }), null);
  t.end();
});

await t.test("promise-covers-lease", (t) => {
  const checked = (leaseUntil: number, promiseUntil: number): string | null =>
    promiseCoversLease(pair({ peek: { leaseUntil } }, { peek: { promiseUntil } }));
  t.match(checked(1_100, 1_099), /the lease of a outlives the promise of b by 1\.000 ms/);
  t.equal(checked(1_100, 1_100), null);
  t.equal(checked(999, 0), null, "a lease that has ended needs no promise");
  t.end();
});

await t.test("session-truth", (t) => {
  const doubts = new Map();
  const session = { id: "s", peerRight: "elected" as const, peerGen: GEN.id, sent: 3, received: 3 };
  const back = { ...session, peerRight: "open" as const };
  const at = (now: number, right: Right): string | null =>
    sessionTruth(
      pair({ peek: { session } }, { right, peek: { session: back } }, { now }),
      doubts,
      100,
    );
  t.equal(at(0, "open"), null, "a message may be in flight");
  t.equal(at(100, "open"), null);
  t.match(at(101, "open"), /a believes .* that its peer is elected; its page says open/);
  t.equal(at(102, "elected"), null);
  t.equal(at(300, "open"), null, "the grace period restarts");
  const pageNext = pageOf({ right: "elected" });
  const held = (commitsUnderWay: number): string | null => {
    const peek = { session: back, pageNext, commitsUnderWay };
    const look = pair({ peek: { session } }, { right: "open", peek }, { now: 500 });
    return sessionTruth(look, new Map(doubts), 100);
  };
  t.equal(held(1), null, "the peer's disk is stalled");
  t.match(held(0), /a believes .* its page says open/, "the peer has no commit in flight");
  const late = { ...session, received: 4 };
  const met = pair({ peek: { session: late } }, { peek: { session: back } });
  t.match(sessionTruth(met, new Map(), 100), /a received 4 frames .* its peer sent 3/);
  t.end();
});

await t.test("no-lost-ack", (t) => {
  const guestWrites = ledger();
  const boots = (x: number, y: number): string | null =>
    bootHoldsAcknowledged("b", guestWrites, [
      { volume: 0, lba: X, data: data(x) },
      { volume: 0, lba: Y, data: data(y) },
    ]);
  t.equal(boots(9, 9), null, "nothing was released yet");
  t.match(guestWrites.release(BOOT, { session: 1, position: 1 }), { barrier: 2, cause: 1 });
  t.match(boots(1, 0), /b boots with version 0 of block 0\/8, version 1 was acknowledged/);
  t.match(boots(1, 9), /version -1 of block 0\/8/, "no guest wrote that");
  t.equal(boots(9, 2), null, "torn by a newer write that no client saw");
  t.equal(boots(1, 2), null);
  t.equal(boots(3, 2), null, "a later version supersedes the earlier one");
  const newer = { id: "c".repeat(32), n: 2 };
  guestWrites.begin(newer);
  t.equal(newestBootRuns(pair({ peek: RUNS }, {}), guestWrites), null);
  guestWrites.execute(newer, { ...NOTHING_DONE, outputs: [{ ...OUTPUT, barrier: 0 }] });
  guestWrites.release(newer, { session: 2, position: 0 });
  t.match(
    newestBootRuns(pair({ peek: RUNS }, {}), guestWrites),
    /after a newer boot has served clients/,
  );
  t.end();
});

await t.test("no-lost-ack reads an unwritten block as zeros", (t) => {
  const guestWrites = ledger();
  guestWrites.release(BOOT, { session: 1, position: 1 });
  const withoutY = (): string | null =>
    bootHoldsAcknowledged("b", guestWrites, [{ volume: 0, lba: X, data: data(3) }]);
  t.match(withoutY(), /boots with version 0 of block 0\/8, version 1 was acknowledged/);
  guestWrites.execute(BOOT, { ...NOTHING_DONE, writes: [write(4, 4, Y, 0)], flushes: 4 });
  t.equal(withoutY(), null, "the last write was zeros");
  const outputs = [{ ...OUTPUT, barrier: 5 }];
  guestWrites.execute(BOOT, { ...NOTHING_DONE, writes: [write(5, 5, Y, 5)], flushes: 5, outputs });
  guestWrites.release(BOOT, OUTPUT);
  t.match(withoutY(), /boots with version 2 of block 0\/8, version 3 was acknowledged/);
  t.end();
});

await t.test("peer-current", (t) => {
  const guestWrites = ledger();
  const completed = new Map([[X, 1]]);
  const checked = (low: Forged, high: Forged): string | null =>
    peerCurrent(pair(low, high).hosts, guestWrites, completed, [X]);
  const holds = { sums: { [X]: sumOf(1) } };
  const torn = { sums: { [X]: 77 } };
  t.match(checked(holds, {}), /b holds version 0 of block 0\/7, version 1 is complete/);
  t.match(checked(holds, torn), /version -1/);
  const outdated = pair(holds, {}).hosts.map((host) => ({
    ...host,
    isOutdated: host.name === "b",
  }));
  t.equal(peerCurrent(outdated, guestWrites, completed, [X]), null, "the peer of a lost copy");
  t.equal(
    checked(holds, { ...torn, intents: [X] }),
    null,
    "torn by a write that its intent bit covers",
  );
  for (const host of pair({ ...torn, intents: [X] }, holds).hosts)
    learnTorn(host, guestWrites, [X]);
  t.equal(checked(torn, torn), null, "both disks tore identically in the power failure");
  t.match(
    checked(torn, { sums: { [X]: 78 } }),
    /b holds version -1/,
    "contents that no write or tear produced",
  );
  guestWrites.execute(BOOT, { ...NOTHING_DONE, writes: [write(4, 4, X, 4)] });
  completed.set(X, 3);
  t.match(
    checked(torn, torn),
    /a holds version 2 .* version 3/,
    "older than a later completed write",
  );
  completed.set(X, 1);
  t.equal(checked(holds, { sums: { [X]: sumOf(3) } }), null, "overwritten by a later version");
  t.equal(checked({ ...holds, right: "sole" }, {}), null, "a standalone host needs no peer");
  t.end();
});

await t.test("no-silent-divergence", (t) => {
  const checked = (low: Forged, high: Forged): string | null =>
    noSilentDivergence(pair(low, high).hosts, [X]);
  const sums = { [X]: sumOf(1) };
  t.match(checked({ sums }, {}), /block 0\/7 differs but is not marked/);
  t.match(
    checked({ sums, dirty: [X] }, {}),
    /is not marked/,
    "a dirty bit counts while the host is standalone",
  );
  t.equal(checked({ sums, intents: [X] }, {}), null);
  t.equal(checked({ sums, right: "sole", dirty: [X] }, {}), null);
  // A power failure tore a first write. Its bytes are on disk but its checksum entry is not, so
  // hosts read zeros.
  t.equal(checked({ sums, unwritten: [X] }, {}), null);
  t.end();
});

await t.test("intent-first", (t) => {
  t.match(intentFirst(look("b", { intents: [Y] }), [], [Y, X]), /b writes block 0\/7 before/);
  t.equal(intentFirst(look("b", { intents: [X, Y] }), [], [Y, X]), null);
  const source = look("a", { right: "sole", copy: "ahead", gen: NEXT, dirty: [Y] });
  const target = look("b", { copy: "inconsistent", resyncFrom: NEXT });
  t.equal(intentFirst(target, [source], [Y]), null, "the source has marked it");
  t.match(intentFirst(target, [source], [X]), /b writes block 0\/7 before/);
  const late = look("b", { copy: "inconsistent", resyncFrom: GEN });
  t.match(intentFirst(late, [source], [X]), /b writes block 0\/7 before/);
  const image = { ...late, isUntrusted: true };
  t.equal(intentFirst(image, [source], [X]), null, "it gets a full resync");
  const quarantined = look("b", { right: "none", copy: "inconsistent" });
  t.match(intentFirst(quarantined, [], [X]), /b writes block 0\/7 before/);
  t.equal(intentFirst({ ...quarantined, isUntrusted: true }, [], [X]), null, "it is damaged");
  const pageless = { ...look("b"), image: { ...look("b").image, page: () => null } };
  t.match(intentFirst(pageless, [source], [X]), /b writes block 0\/7 before/);
  const lost = { ...pageless, isUntrusted: true };
  t.equal(
    intentFirst(lost, [source], [X]),
    null,
    "its disk lost flushed writes, including both pages",
  );
  t.end();
});

await t.test("dirty-before-ack", (t) => {
  const guestWrites = ledger();
  const first = guestWrites.boot(BOOT.id)?.write(1);
  if (first === undefined) throw new Error("the guestWrites has no write");
  const holds = { sums: { [X]: sumOf(1) } };
  const checked = (own: Forged, peer: Forged): string | null =>
    dirtyBeforeAck(look("a", { right: "sole", ...own }), look("b", peer), guestWrites, first);
  t.match(checked({}, holds), /that its disk lacks/);
  t.match(checked(holds, {}), /without marking it dirty/);
  t.equal(checked({ ...holds, dirty: [X] }, {}), null);
  t.equal(checked(holds, holds), null, "the peer has it");
  t.end();
});

await t.test("epoch-order", (t) => {
  const guestWrites = ledger();
  const landed = (sums: Readonly<Record<BlockKey, number>>, keys: readonly BlockKey[]) =>
    epochOrder(look("b", { sums }), guestWrites, new Map(), keys);
  t.match(landed({ [Y]: sumOf(2) }, [Y]), /b holds epoch 2 and lacks block 0\/7 of epoch 1/);
  t.match(landed({ [X]: sumOf(3) }, [X]), /holds epoch 3 and lacks block 0\/8 of epoch 2/);
  t.equal(landed({ [X]: sumOf(1) }, [X]), null);
  t.equal(landed({ [X]: sumOf(1), [Y]: sumOf(2) }, [Y]), null);
  const given = (sums: Readonly<Record<BlockKey, number>>) =>
    epochSubmitted(look("b", { sums }), guestWrites, new Map(), [{ key: Y, sum: sumOf(2) }]);
  const other = { id: "c".repeat(32), n: 2 };
  const writes = [write(1, 1, X, 9), write(2, 2, Y, 2)];
  guestWrites.begin(other);
  guestWrites.execute(other, { ...NOTHING_DONE, writes, flushes: 2 });
  t.equal(landed({ [X]: sumOf(1), [Y]: sumOf(2) }, [Y]), null, "the bytes that both boots wrote");
  t.equal(landed({ [X]: sumOf(9), [Y]: sumOf(2) }, [Y]), null, "of the other boot");
  t.match(landed({ [Y]: sumOf(2) }, [Y]), /b holds epoch 2 and lacks/, "of neither");
  t.match(given({}), /b submits a write of epoch 2 before block 0\/7 of epoch 1 is durable/);
  t.equal(given({ [X]: sumOf(1) }), null);
  t.end();
});

await t.test("reply-has-lease", (t) => {
  const checked = (leaseUntil: number) => replyHasLease(pair({ peek: { leaseUntil } }, {}), "a");
  t.match(checked(999.9), /passes an ended lease/);
  t.equal(checked(1_000.1), null);
  t.end();
});

await t.test("last-write-read", (t) => {
  const watch = new ReadWatch("a");
  const sector = (byte: number) => new Uint8Array(512).fill(byte);
  const allowed = () => [1, 2, 3].filter((byte) => watch.reading(0, 512)(sector(byte)) === null);
  watch.writing(0, sector(1))();
  const finish = watch.writing(0, sector(2));
  t.same(allowed(), [1, 2], "while a write is in flight");
  finish();
  t.same(allowed(), [2]);
  t.end();
});

await t.test("every invariant has a test", async (t) => {
  const { readFileSync } = await import("node:fs");
  const files = [
    "./invariants.test.js",
    "./lockstep-rules.test.js",
    "./page-rules.test.js",
    "./damage-rules.test.js",
    "./site-rules.test.js",
  ];
  const text = files.map((file) => readFileSync(new URL(file, import.meta.url), "utf8")).join("");
  for (const rule of RULES) t.ok(text.includes(`t.test("${rule}"`), rule);
  t.end();
});
