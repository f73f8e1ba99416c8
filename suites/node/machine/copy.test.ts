/**
 * A machine is one host's instance of the VM. To start lockstep, it is frozen (snapshotted) and
 * copied in parts while it keeps running. The copy must give the same results, checksums and memory
 * for the same input entries, whatever the original did meanwhile.
 *
 * The key-value guest is copied under random load, and tiny guests cover the rest. A `rig` runs a
 * machine without a host (rig.ts). In a result, `chains` are running checksums of the execution,
 * and `pages` are checksums of memory pages.
 */
import t from "tap";
import type {
  Entry,
  EntryPayload,
  MachineOutput,
  MachineResult,
} from "../../../node/core/machine/entry.ts";
import { readParts } from "../../../node/machine/copy-parts.ts";
import { createMachineFactory } from "../../../node/machine/machine.ts";
import type { Machine, MachineFactory } from "../../../node/ports/machine.ts";
import { chanceFrom, play, type Store } from "./lives.ts";
import { KV_WASM, kvFactory, type Rig, startRig } from "./rig.ts";
import { assembleGuest, type TinyGuest } from "./tiny-guest.ts";

const KV = kvFactory({ memoryPages: 64, volumeBlocks: 512 });
const TINY = { guest: "tiny", memoryPages: 2, volumes: [{ id: 0, blocks: 8 }] };

interface Listened {
  readonly rig: Rig;
  readonly machine: Machine;
  /** Returns the entries run since the last call, with their results. */
  readonly take: () => {
    readonly entries: readonly Entry[];
    readonly results: readonly MachineResult[];
  };
}

/** Starts a rig that calls `heard` after each batch of entries. */
function listen(
  factory: MachineFactory,
  seed: number,
  heard: (machine: Machine) => void,
): Listened {
  let entries: Entry[] = [];
  let results: MachineResult[] = [];
  const machine = factory.start([]);
  const listening: Machine = {
    ...machine,
    run(given) {
      const result = machine.run(given);
      entries.push(...given);
      results.push(result);
      heard(machine);
      return result;
    },
  };
  return {
    rig: startRig({ seed }, [], { ...factory, start: () => listening }),
    machine,
    take() {
      const taken = { entries, results };
      entries = [];
      results = [];
      return taken;
    },
  };
}

const readable = (output: MachineOutput) => ({
  ...output,
  bytes: Buffer.from(output.bytes).toString("latin1"),
});

/**
 * Merges the results of many batches into one. Omits the checksums that depend on where batches
 * end.
 */
function merged(results: readonly MachineResult[]) {
  const last = results.at(-1);
  return {
    ...{ exec: last?.exec, flushes: last?.flushes, timerAt: last?.timerAt, trap: last?.trap },
    // `sum` is that of `data`.
    writes: results.flatMap(({ writes }) => writes.map((it) => ({ ...it, data: null }))),
    outputs: results.flatMap(({ outputs }) => outputs.map(readable)),
    pages: results.flatMap(({ pages }) => pages),
    chains: results
      .flatMap(({ chains }) => chains)
      .filter(({ i }) => i % 64 === 0 || i === last?.exec),
  };
}

/** Runs the same entries in batches of other lengths. */
function runIn(machine: Machine, entries: readonly Entry[], length: number): MachineResult[] {
  const results: MachineResult[] = [];
  for (let at = 0; at < entries.length; at += length)
    results.push(machine.run(entries.slice(at, at + length)));
  return results;
}

const readAll = (machine: Machine): readonly Uint8Array[] => {
  const parts: Uint8Array[] = [];
  for (let part = machine.readFrozen(); part !== null; part = machine.readFrozen())
    parts.push(part);
  return parts;
};

await t.test(
  "a copy that is read while the machine writes behaves like the original",
  async (t) => {
    for (const seed of [1, 2, 3]) {
      const chance = chanceFrom(seed);
      const parts: Uint8Array[] = [];
      let isCopying = false;
      const { rig, machine, take } = listen(KV, seed, (it) => {
        if (!isCopying) return;
        const part = it.readFrozen();
        if (part === null) isCopying = false;
        else parts.push(part);
      });
      const begun: Store = play(rig, new Map(), chance, 150).stores.at(-1) ?? new Map();
      rig.enter({ kind: "sent-through", session: 1, position: 40 });
      // The wall clock slews to its second setting, and has hardly begun when the copy is made.
      rig.enter({ kind: "wall", offset: 1e15 }, { kind: "wall", offset: 1e15 + 1e6 });
      rig.wait(1e6);
      take();
      machine.freeze();
      const asFrozen = machine.digest();
      isCopying = true;
      const { writes } = rig;
      const before = writes.length;
      play(rig, begun, chance, 150);
      t.notOk(isCopying, "all of it was read");
      t.ok(writes.length > before + 100, `${writes.length - before} blocks were written meanwhile`);

      const copy = KV.restore(parts);
      t.equal(copy.machine.digest(), asFrozen, "the copy is the machine as it was when frozen");
      rig.enter({ kind: "wall", offset: 0 });
      t.match(rig.ask(1, "TIME\r\n"), /^\*2\r\n\$10\r\n1000000001\r\n\$\d\r\n\d+\r\n$/);
      const { entries, results } = take();
      const again = runIn(copy.machine, entries, 7);
      t.strictSame(merged(again), merged(results), "its results are those of the machine");
      t.equal(copy.machine.digest(), machine.digest(), "and so is all of its memory");
    }
  },
);

await t.test("a restored copy reports what its host needs to continue", async (t) => {
  const { rig, machine } = listen(KV, 1, () => undefined);
  rig.open(1);
  rig.open(2);
  rig.ask(1, "PING\r\nPING\r\n");
  rig.ask(1, "SET a b\r\n");
  rig.enter({ kind: "session", session: 1, what: "fin" });
  rig.enter({ kind: "sent-through", session: 1, position: 4 });
  machine.freeze();
  const { state } = KV.restore(readAll(machine));
  const last = rig.last();
  t.match(state, { exec: 7, time: 70, flushes: last.flushes, timerAt: last.timerAt });
  t.equal(state.lastWrite, rig.writes.length);
  t.strictSame(state.receives, [
    { session: 1, position: 23 },
    { session: 2, position: 1 },
  ]);
  const stamp = { cause: 7, barrier: last.flushes };
  t.strictSame(state.outputs.map(readable), [
    { session: 1, position: 4, what: "data", bytes: "NG\r\n+PONG\r\n+OK\r\n", ...stamp },
    { session: 1, position: 20, what: "fin", bytes: "", ...stamp },
    { session: 2, position: 0, what: "accept", bytes: "", ...stamp },
  ]);
});

await t.test("a copy does not bring back what the guest cleared of its own data", async (t) => {
  const factory = createMachineFactory(assembleGuest({ data: [1, 2, 3, 4] }), TINY);
  const { rig, machine } = listen(factory, 1, () => undefined);
  rig.open(1);
  rig.ask(1, "\0\0\0\0");
  machine.freeze();
  t.equal(factory.restore(readAll(machine)).machine.digest(), machine.digest());
});

await t.test("a new copy replaces one that was not fully read", async (t) => {
  const { rig, machine } = listen(KV, 1, () => undefined);
  rig.open(1);
  for (const value of ["1", "2"]) {
    rig.ask(1, `SET a ${value}\r\n`);
    machine.freeze();
    t.ok(machine.readFrozen(), "a part");
  }
  rig.ask(1, "SET a 3\r\n");
  machine.freeze();
  const digest = machine.digest();
  rig.ask(1, "SET a 4\r\n");
  t.equal(KV.restore(readAll(machine)).machine.digest(), digest);
  t.equal(machine.readFrozen(), null, "it is forgotten");
});

await t.test(
  "memory that was reserved for a copy is left alone once the copy exists",
  async (t) => {
    const { rig, machine } = listen(KV, 1, () => undefined);
    rig.open(1);
    t.ok(machine.reserve(), "4 MiB take more than one turn");
    machine.freeze();
    const digest = machine.digest();
    rig.ask(1, "SET a b\r\n");
    t.notOk(machine.reserve());
    t.equal(KV.restore(readAll(machine)).machine.digest(), digest);
  },
);

await t.test("a restore keeps the blocks in the parts, and makes no second copy", async (t) => {
  const { rig, machine } = listen(KV, 1, () => undefined);
  rig.open(1);
  for (let key = 0; key < 20; key += 1) rig.ask(1, `SET ${key} ${"x".repeat(20_000)}\r\n`);
  machine.freeze();
  const parts = readAll(machine);
  const buffers = new Set(parts.map(({ buffer }) => buffer));
  const { blocks } = readParts(parts);
  const copied = blocks.filter(({ data }) => !buffers.has(data.buffer));
  t.ok(blocks.length > 90, `${blocks.length} blocks`);
  t.equal(copied.length, 1, "only the one that lies in two parts");
  t.equal(KV.restore(parts).machine.digest(), machine.digest());
});

await t.test("checksums do not depend on batching, and show any difference", async (t) => {
  const { rig, take } = listen(KV, 1, () => undefined);
  play(rig, new Map(), chanceFrom(1), 150);
  const { entries, results } = take();
  const sums = merged(results).chains;
  t.same(
    sums.map(({ i }) => i),
    [64, 128, entries.length],
  );
  for (const length of [1, 50, entries.length])
    t.strictSame(merged(runIn(KV.start([]), entries, length)).chains, sums, `runs of ${length}`);

  const volumes = [{ id: 0, blocks: 512 }];
  const spec = { guest: "kv", memoryPages: 64, volumes, isEachSummed: true };
  const each = createMachineFactory(KV_WASM, spec).start([]).run(entries).chains;
  t.same(
    each.map(({ i }) => i),
    entries.map(({ i }) => i),
    "by request there is one for each entry",
  );
  t.same(
    each.filter(({ i }) => i % 64 === 0 || i === entries.length),
    sums,
  );

  const late = entries.map((entry) => (entry.i > 100 ? { ...entry, t: entry.t + 1 } : entry));
  const others = merged(runIn(KV.start([]), late, 9)).chains;
  t.strictSame(others[0], sums[0]);
  t.not(others[1]?.sum, sums[1]?.sum, "one microsecond is a difference");
  t.not(others[2]?.sum, sums[2]?.sum, "for ever");
});

await t.test("a flipped bit changes its page's checksum at the next digest entry", async (t) => {
  const whole: EntryPayload = { kind: "digest", first: 0, count: 1_000 };
  const [one, other] = [listen(KV, 1, () => undefined), listen(KV, 1, () => undefined)];
  const expected = one.rig.enter(whole);
  t.same(
    expected.pages.map(({ i, page }) => [i, page]),
    Array.from({ length: 64 }, (_, page) => [2, page]),
  );
  t.same(one.rig.enter({ kind: "digest", first: 60, count: 2 }).pages, [
    { ...expected.pages[60], i: 3 },
    { ...expected.pages[61], i: 3 },
  ]);
  other.machine.flip(9 * 65_536 + 5, 3);
  const found = other.rig.enter(whole);
  t.same(found.chains, expected.chains, "no output shows it yet");
  t.same(
    found.pages
      .filter(({ page, sum }) => sum !== expected.pages[page]?.sum)
      .map(({ page }) => page),
    [9],
  );
});

await t.test("random bytes after a new seed come from it alone", async (t) => {
  const random: TinyGuest = {
    imports: [
      { module: "faultline", name: "random", signature: "(i32,i32)" },
      { module: "faultline", name: "send", signature: "(i32,i32,i32)" },
    ],
    bodies: { session_data: [0x41, 0, 0x41, 8, 0x10, 0, 0x20, 0, 0x41, 0, 0x41, 8, 0x10, 1] },
  };
  const factory = createMachineFactory(assembleGuest(random), TINY);
  const drawn = [1, 2].map((seed) => {
    const { rig } = listen(factory, seed, () => undefined);
    rig.open(1);
    const before = rig.ask(1, "x");
    rig.enter({ kind: "seed", seed: new Uint8Array(32).fill(7) });
    return [before, rig.ask(1, "x")];
  });
  t.not(drawn[0]?.[0], drawn[1]?.[0]);
  t.equal(drawn[0]?.[1], drawn[1]?.[1]);
});
