/**
 * A machine is one host's instance of the VM. It runs a WebAssembly guest in a worker thread, and
 * takes its input as numbered entries. It must behave the same there, and one that hangs or dies
 * must affect nothing else. The tests run the key-value guest and tiny faulty guests through
 * `MachineClient`, the host's handle on that thread.
 */
import { readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import t, { type Test } from "tap";
import type {
  EntryPayload,
  MachineResult,
  RestoredMachine,
} from "../../../node/core/machine/entry.ts";
import { BLOCK_SIZE } from "../../../node/core/units.ts";
import { blocksOfRuns, runsOfBlocks } from "../../../node/io/shared/machine/machine-messages.ts";
import type { EndProcess } from "../../../node/io/shared/process/end-process.ts";
import type { MachineClient } from "../../../node/ports/machine-client.ts";
import { within } from "../../e2e/node/small-cluster.ts";
import { assembleGuest } from "../machine/tiny-guest.ts";

// Uses the built worker, because compiling TypeScript in a thread takes two seconds.
const built: unknown = await import(
  pathToFileURL("dist/node/io/shared/machine/machine-client.js").href
);
const { createMachineClient } =
  built as typeof import("../../../node/io/shared/machine/machine-client.ts");

const KV = new Uint8Array(readFileSync("node/guests/kv.wasm"));
/** `loop br 0 end` */
const FOREVER = [0x03, 0x40, 0x0c, 0x00, 0x0b];
const BOOT = { id: "1".repeat(32), n: 1 };
const SECOND = { id: "2".repeat(32), n: 2 };

interface Driven {
  readonly client: MachineClient;
  /** Each function resolves with the next callback of its kind; `ready` also covers `frozen`. */
  readonly ready: () => Promise<string>;
  readonly result: () => Promise<MachineResult>;
  readonly part: () => Promise<Uint8Array>;
  readonly restored: () => Promise<RestoredMachine>;
  readonly fatal: () => Promise<EndProcess>;
}

function drive(t: Test, wasm: Uint8Array, memoryPages = 64): Driven {
  const inbox = {
    ready: mailbox<string>(),
    result: mailbox<MachineResult>(),
    part: mailbox<Uint8Array>(),
    restored: mailbox<RestoredMachine>(),
    fatal: mailbox<EndProcess>(),
  };
  const client = createMachineClient({
    wasm,
    spec: { guest: "guest.wasm", memoryPages, volumes: [{ id: 0, blocks: 4_096 }] },
    ready: (boot) => inbox.ready.put(boot.id),
    result: (_boot, result) => inbox.result.put(result),
    frozen: (boot) => inbox.ready.put(boot.id),
    part: (_boot, bytes) => inbox.part.put(bytes),
    restored: (_boot, state) => inbox.restored.put(state),
    fatal: (error) => inbox.fatal.put(error),
  });
  t.teardown(() => client.close());
  return {
    client,
    ready: () => within(inbox.ready.next(), "a ready machine"),
    result: () => within(inbox.result.next(), "a result"),
    part: () => within(inbox.part.next(), "a part"),
    restored: () => within(inbox.restored.next(), "a restored machine"),
    fatal: () => within(inbox.fatal.next(), "a refusal"),
  };
}

function mailbox<Item>() {
  const items: Item[] = [];
  const takers: ((item: Item) => void)[] = [];
  return {
    put(item: Item): void {
      const taker = takers.shift();
      if (taker === undefined) items.push(item);
      else taker(item);
    },
    next(): Promise<Item> {
      const item = items.shift();
      if (item !== undefined) return Promise.resolve(item);
      return new Promise((resolve) => takers.push(resolve));
    },
  };
}

function entry(i: number, payload: EntryPayload) {
  return { i, t: i, ...payload };
}
const boot = entry(1, { kind: "boot", vmBoot: BOOT, seed: new Uint8Array(32) });
const open = entry(2, { kind: "session", session: 7, what: "open" });

await t.test("a guest counts as compiled though its first thread was ended", async (t) => {
  const { client, ready } = drive(t, KV);
  client.start(BOOT, [], 0);
  client.start(SECOND, [], 0);
  t.equal(await ready(), SECOND.id);
  await within(client.loaded, "a compiled guest");
});

await t.test(
  "a guest answers through its thread; segments may be views of larger buffers",
  async (t) => {
    const { client, ready, result } = drive(t, KV);
    client.start(BOOT, [], 0);
    t.equal(await ready(), BOOT.id);
    t.ok(client.isIdle);
    const larger = Buffer.from("....*1\r\n$4\r\nPING\r\n....");
    const bytes = larger.subarray(4, -4);
    const input = entry(3, { kind: "input", segments: [{ session: 7, position: 1, bytes }] });
    client.run(BOOT, [boot, open, input]);
    t.notOk(client.isIdle);
    const { exec, outputs, trap } = await result();
    t.strictSame({ exec, trap }, { exec: 3, trap: null });
    t.equal(Buffer.concat(outputs.map(({ bytes }) => bytes)).toString(), "+PONG\r\n");
    t.equal(larger.length, 22, "the sender's buffer is still the sender's");
  },
);

await t.test(
  "a paused machine finishes its batch, and runs nothing more until it resumes",
  async (t) => {
    const { client, ready, result } = drive(t, KV);
    const paused = (): Promise<boolean> =>
      within(new Promise((resolve) => client.pause(resolve)), "an answer");
    t.equal(await paused(), false, "there is none");
    client.start(BOOT, [], 0);
    await ready();
    client.run(BOOT, [boot]);
    t.equal(await paused(), true);
    t.equal((await result()).exec, 1, "the batch in progress finished");
    client.run(BOOT, [open]);
    const early = result();
    await new Promise((resolve) => setTimeout(resolve, 50));
    t.notOk(client.isIdle, "it is paused");
    client.resume();
    t.equal((await early).exec, 2);
    t.equal(await paused(), true, "and may be paused again");
    client.stop();
    client.start(SECOND, [], 0);
    t.equal(await ready(), SECOND.id, "the next machine is not paused");
  },
);

await t.test("a machine is not ready before its boot delay", async (t) => {
  const { client, ready } = drive(t, KV);
  const startedAt = performance.now();
  client.start(BOOT, [], 200);
  t.notOk(client.isIdle);
  await ready();
  t.ok(performance.now() - startedAt >= 199);
});

await t.test(
  "a guest that never returns is ended with its thread, and the next boot runs",
  async (t) => {
    const { client, ready, result } = drive(
      t,
      assembleGuest({ bodies: { session_open: FOREVER } }),
      1,
    );
    client.start(BOOT, [], 0);
    await ready();
    client.run(BOOT, [boot, open]);
    await new Promise((resolve) => setTimeout(resolve, 100));
    t.notOk(client.isIdle);
    client.start(SECOND, [], 0);
    t.equal(await ready(), SECOND.id);
    client.run(BOOT, [boot]);
    client.run(SECOND, [boot]);
    t.match(await result(), { exec: 1, trap: null });
    client.stop();
    t.ok(client.isIdle);
  },
);

await t.test("a program that is not a guest is refused by name", async (t) => {
  const { fatal } = drive(t, Uint8Array.of(1, 2, 3));
  t.match(await fatal(), { exit: "badFile", message: /guest\.wasm: GUEST_NOT_WASM/ });
});

await t.test("a thread that dies looks like a guest that trapped", async (t) => {
  const { client, ready, result } = drive(t, KV);
  client.start(BOOT, [], 0);
  await ready();
  // A gap in the entries is a bug of the host: the machine throws.
  client.run(BOOT, [boot, entry(9, { kind: "tick" })]);
  t.match(await result(), { exec: 0, trap: { at: 1, why: "entries have no gap" } });
  client.run(BOOT, [open]);
  t.match(await result(), { trap: { at: 2 } });
  const isPaused = await new Promise<boolean>((resolve) => client.pause(resolve));
  t.equal(isPaused, false, "nothing is left to pause");
});

await t.test("a copy leaves its thread in parts, and is the same machine in another", async (t) => {
  const one = drive(t, KV);
  const other = drive(t, KV);
  one.client.start(BOOT, [], 0);
  await one.ready();
  const input = (i: number, position: number, text: string) =>
    entry(i, { kind: "input", segments: [{ session: 7, position, bytes: Buffer.from(text) }] });
  const set = input(3, 1, "SET a b\r\n");
  one.client.run(BOOT, [boot, open]);
  one.client.snapshots?.freeze(BOOT);
  t.match(await one.result(), { exec: 2 }, "the run before it comes first");
  one.client.run(BOOT, [set]);
  one.client.snapshots?.read(BOOT);
  await one.ready();
  const expected = await one.result();

  const parts: Uint8Array[] = [];
  for (let part = await one.part(); part.length > 0; part = await one.part()) {
    parts.push(part);
    one.client.snapshots?.read(BOOT);
  }
  other.client.snapshots?.restore(BOOT, parts);
  t.notOk(other.client.isIdle);
  t.match(await other.restored(), { exec: 2, receives: [{ session: 7, position: 1 }] });
  t.ok(other.client.isIdle);
  t.ok(
    parts.every(({ length }) => length === 0),
    "the parts were transferred, not copied",
  );
  other.client.run(BOOT, [set]);
  t.strictSame(await other.result(), expected);
});

await t.test("an incomplete copy gives a trapped machine", async (t) => {
  const { client, result } = drive(t, KV);
  client.snapshots?.restore(BOOT, [new Uint8Array(100).fill(1)]);
  t.match(await result(), { exec: 0, trap: { at: 1 } });
});

await t.test("neighbouring blocks travel as runs, and arrive as they were", (t) => {
  const volume = new Uint8Array(4 * BLOCK_SIZE).map((_, at) => Math.floor(at / BLOCK_SIZE) + 1);
  const blockOf = (lba: number, from = lba) => {
    return { volume: 0, lba, data: volume.subarray(from * BLOCK_SIZE, (from + 1) * BLOCK_SIZE) };
  };
  // A gap in the addresses, and one in memory, each end a run.
  const blocks = [blockOf(0), blockOf(1), blockOf(3), blockOf(4, 0)];
  const runs = runsOfBlocks(blocks);
  t.same(
    runs.map(({ first, data }) => [first, data.length / BLOCK_SIZE]),
    [
      [0, 2],
      [3, 1],
      [4, 1],
    ],
  );
  t.same(blocksOfRuns(runs), blocks);
  t.end();
});
