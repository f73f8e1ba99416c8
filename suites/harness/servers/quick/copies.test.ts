/**
 * Tests `compareCopies`, which compares the data on the nodes of a replicated server after a run.
 * It tells a copy that has diverged from one that is only behind. The nodes are fakes, and the
 * clock is virtual.
 */
import t from "tap";
import { WrittenKeys } from "../../../../harness/check/servers/copies.ts";
import type { Operation } from "../../../../harness/check/shared/operations.ts";
import { compareCopies } from "../../../../harness/servers/external/copies.ts";
import type { NodeClient } from "../../../../harness/servers/protocols/contract.ts";
import { fullSizeTest } from "../../../support/size.ts";

const COUNT = 600;
const PATIENCE = { behind: 30_000, diverged: 10_000 };

/** Key `p<n>` is written at n × 100 ms. */
function write(index: number, more: Partial<Operation> = {}): Operation {
  const invokedAt = index * 100_000;
  const end = { kind: "ok", at: invokedAt + 5_000, value: null } as const;
  const common = { op: index, process: 1, expected: null, role: "probe", site: null } as const;
  return { ...common, f: "write", key: `p${index}`, value: `v${index}`, invokedAt, end, ...more };
}
const WRITES = Array.from({ length: COUNT }, (_, index) => write(index));

type Fake = (nowMs: () => number) => Partial<NodeClient>;
type Has = (index: number, nowMs: number) => boolean;
const valueIn = (key: string, has: Has, nowMs: number): string | null =>
  has(Number(key.slice(1)), nowMs) ? `v${key.slice(1)}` : null;
/** A node that reads from its own copy. */
const own =
  (has: Has = () => true): Fake =>
  (now) => ({ readCopy: async (keys) => keys.map((key) => valueIn(key, has, now())) });
/** A node with only an ordinary read, which it might forward to the primary. */
const plain =
  (has: Has = () => true): Fake =>
  (now) => ({ read: async (key) => valueIn(key, has, now()) });
/** A node that reports its position and a hash of its data. */
const digest =
  (at: (nowMs: number) => readonly [number, string]): Fake =>
  (now) => ({ digest: async () => ({ position: at(now())[0], hash: at(now())[1] }) });
const refuse = (): Promise<never> => Promise.reject(new Error("NOT_PRIMARY"));

async function compare(nodes: Readonly<Record<string, Fake>>, operations = WRITES) {
  let now = 0;
  const [divergence, catchUp] = await compareCopies({
    nodes: Object.keys(nodes),
    leftOut: [],
    written: new WrittenKeys(operations),
    patienceMs: PATIENCE,
    open: (node) => ({ role: async () => "standby", close() {}, ...nodes[node]?.(() => now) }),
    nowMs: () => now,
    async pause(ms) {
      now += ms;
    },
    onMisuse(message) {
      throw new Error(message);
    },
  });
  return { divergence, catchUp, waitedMs: now };
}

await t.test("equal copies pass at once", async (t) => {
  t.match(await compare({ a: own(), b: own(), c: own() }), {
    divergence: { verdict: "pass", why: "600 keys compared on a, b, c", way: "none" },
    catchUp: { verdict: "pass" },
    waitedMs: 0,
  });
});

await fullSizeTest("keys are read in batches, and again only if they differ", async (t) => {
  const sizes: number[] = [];
  const late: Fake = (now) => ({
    async readCopy(keys) {
      sizes.push(keys.length);
      return keys.map((key) => valueIn(key, (index, ms) => index !== 5 || ms >= 200, now()));
    },
  });
  const many = Array.from({ length: 80 * 256 }, (_, index) => write(index));
  t.match((await compare({ a: own(), b: late }, many)).divergence, { way: "none" });
  t.same(sizes, [...Array.from({ length: 80 }, () => 256), 1]);
});

await t.test("a gap in a copy is divergence, whichever node has it", async (t) => {
  const holed = own((index) => index < 100 || index >= 143);
  for (const nodes of [
    { a: own(), b: own(), c: holed },
    { c: holed, a: own(), b: own() },
  ]) {
    const { divergence, catchUp } = await compare(nodes);
    const why = /^c has diverged from a in 43 keys, such as p100 \(c has nothing, a has "v100"\)/;
    t.match(divergence, { verdict: "fail", why, unit: "key", silentBlocks: 43, knownBlocks: 0 });
    t.match(JSON.stringify(divergence?.maps), /=s{14}"/);
    t.equal(catchUp?.verdict, "pass");
  }
});

await t.test("a value that no client wrote is divergence, even in the last key", async (t) => {
  const damaged: Fake = () => ({
    readCopy: async (keys) => keys.map((key) => (key === "p599" ? "v59x" : `v${key.slice(1)}`)),
  });
  t.match((await compare({ a: own(), b: damaged })).divergence, { verdict: "fail" });
});

await t.test("a copy that stays behind has a finding of its own", async (t) => {
  const found = await compare({ a: own(), b: own((index) => index < 500) });
  t.match(found, {
    divergence: { verdict: "pass", silentBlocks: 0, knownBlocks: 100, way: "one" },
    catchUp: { verdict: "fail", why: /^b is still behind a in 100 keys/ },
  });
  t.ok(found.waitedMs >= PATIENCE.behind);
});

await t.test("a copy gets more time while it makes progress", async (t) => {
  const found = await compare({ a: own(), b: own((index, now) => index < 500 + now / 1_000) });
  t.match(found, { divergence: { verdict: "pass", way: "none" }, catchUp: { verdict: "pass" } });
  t.ok(found.waitedMs > 3 * PATIENCE.behind);
});

await t.test("an indeterminate write may be absent, or arrive late", async (t) => {
  const operations = WRITES.with(7, write(7, { end: { kind: "info" } }));
  for (const [onA, onB] of [
    [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY],
    [0, 3_000],
  ] as const) {
    const from = (ms: number): Fake => own((index, now) => index !== 7 || now >= ms);
    t.match(await compare({ a: from(onA), b: from(onB) }, operations), {
      divergence: { verdict: "pass", way: "none" },
    });
  }
});

await t.test("lists are compared in their order", async (t) => {
  const appends = ["x", "y", "z"].map((value, at) => write(at, { f: "append", key: "l", value }));
  const list =
    (...items: string[]): Fake =>
    () => ({ read: refuse, readCopy: async () => [], list: async () => items });
  const against = async (b: Fake) => compare({ a: list("x", "y", "z"), b }, appends);
  t.match(await against(list("y", "x", "z")), { divergence: { verdict: "fail" } });
  t.match(await against(list("x")), { divergence: { way: "one" }, catchUp: { verdict: "fail" } });
});

await t.test("digests differ at one position, or one is behind", async (t) => {
  const a = digest(() => [90, "revision 2640"]);
  t.match(await compare({ a, b: a, c: digest(() => [90, "revision 2675"]) }), {
    divergence: { verdict: "fail", why: /^c has .*2675.*2640/, unit: "digest", silentBlocks: 1 },
  });
  t.match(await compare({ a, b: digest(() => [80, "revision 2630"]) }), {
    divergence: { verdict: "pass" },
    catchUp: { verdict: "fail" },
  });
  t.match(await compare({ a, b: digest(() => [89, "revision 2640"]) }), {
    divergence: { verdict: "pass", why: "the digests compared on a, b" },
  });
});

await t.test("digests of data that an application keeps changing are left out", async (t) => {
  const busy =
    (offset: number): Fake =>
    (now) => ({ ...own()(now), ...digest((ms) => [ms + offset, `${ms + offset}`])(now) });
  t.match(await compare({ a: busy(1), b: busy(0) }), {
    divergence: { verdict: "pass", why: /^600 keys compared .* kept changing$/ },
    catchUp: { verdict: "pass" },
  });
});

await t.test("plain reads can show a difference, but not that copies agree", async (t) => {
  t.match((await compare({ a: plain(), b: plain((index) => index !== 9) })).divergence, {
    verdict: "fail",
    why: /by read\(\)/,
  });
  for (const [b, why] of [
    [plain(), /may ask the primary/],
    [() => ({ read: refuse }), /b could not be read: NOT_PRIMARY/],
    [plain(() => false), /finds no key there/],
  ] as const)
    t.match((await compare({ a: plain(), b })).divergence, { isSkipped: true, why });
});

await t.test("a comparison that misses data or a node does not pass", async (t) => {
  t.match((await compare({ a: own(), b: own() }, [])).divergence, { isSkipped: true });
  t.match((await compare({ a: own() })).divergence, { isSkipped: true });
  t.match((await compare({ a: own(), b: own(), c: () => ({ readCopy: refuse }) })).divergence, {
    verdict: "unknown",
    why: /c could not be read/,
  });
});
