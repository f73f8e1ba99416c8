/** A host counts its guest's flushes, holds the one that the harness names, and releases it. */
import { mock } from "node:test";
import t from "tap";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import { FlushTap, HOLD_MAX_MS } from "../../../../node/native/flush-tap.ts";

/** `log` has what reached the disk, what the guest was told, and the host's events. */
function tapped() {
  const log: string[] = [];
  const flushing: (() => void)[] = [];
  const disk = { isSlow: false };
  const tap = new FlushTap(
    {
      size: 100 * BLOCK_SIZE,
      read: (_offset, length, done) => done(new Uint8Array(length)),
      write(offset, _bytes, done) {
        log.push(`write ${offset / BLOCK_SIZE}`);
        done();
      },
      flush(done) {
        log.push("flush");
        if (disk.isSlow) flushing.push(done);
        else done();
      },
    },
    (what, { wallMs: _wallMs, markedBlocks: _markedBlocks, ...fields }) =>
      log.push([what, ...Object.values(fields)].join(" ")),
  );
  const commit = (block: number, content: string | Buffer = "data"): void => {
    const bytes = Buffer.alloc(BLOCK_SIZE);
    bytes.set(Buffer.from(content));
    tap.write(block * BLOCK_SIZE, bytes, () => undefined);
    tap.flush(() => log.push(`reply ${block}`));
  };
  return { tap, disk, flushing, commit, taken: () => log.splice(0).join(", ") };
}

const journal = (type: number): Buffer => Buffer.from([0xc0, 0x3b, 0x39, 0x98, 0, 0, 0, type]);

await t.test("the named flush is durable, and nothing passes until its release", async (t) => {
  const { tap, commit, taken } = tapped();
  commit(9);
  t.equal(taken(), "write 9, flush, reply 9", "without a watch");
  tap.watch({ hold: { number: 2, isBefore: false } });
  commit(1);
  tap.flush(() => undefined);
  t.equal(taken(), "flush-watch, write 1, flush, guest-flush 1 0 1, reply 1, flush");
  commit(2);
  commit(3);
  t.equal(taken(), "write 2, flush, guest-flush 2 0 2, flush-held 2");
  tap.watch(null);
  t.equal(taken(), "reply 2, write 3, flush, reply 3");
});

await t.test("a held request stores nothing, even when the guest loses its power", async (t) => {
  const { tap, commit, taken } = tapped();
  tap.watch({ hold: { number: 2, isBefore: true } });
  commit(1);
  commit(2);
  t.match(taken(), /reply 1, write 2, flush-held 1$/);
  tap.close();
  t.equal(taken(), "");
});

await t.test("the two flushes of a journal commit count as one", async (t) => {
  const { tap, commit, taken } = tapped();
  tap.watch({ hold: { number: 1, isBefore: false } });
  commit(50, journal(1));
  commit(51, journal(2));
  t.match(taken(), /reply 50, write 51, flush, guest-flush 1 0 1, flush-held 50,51$/);
  tap.close();
});

await t.test("only a further copy of the marker marks a flush", async (t) => {
  const { tap, commit, taken } = tapped();
  tap.watch({ marker: "id7" });
  for (const log of ["tick", "tick id7", "tick id7 tick", "tick id7 tick id7"]) commit(1, log);
  t.same(taken().match(/(?<=guest-flush )\d \d \d/g), ["1 0 1", "2 1 0", "3 1 1", "4 2 0"]);
});

await t.test("a release never answers a flush that is not durable yet", async (t) => {
  const { tap, disk, flushing, commit, taken } = tapped();
  disk.isSlow = true;
  tap.watch({ hold: { number: 1, isBefore: false } });
  commit(1);
  tap.watch(null);
  t.equal(taken(), "flush-watch, write 1, flush");
  flushing.shift()?.();
  t.equal(taken(), "reply 1");
});

await t.test("a host that is left holding a flush releases it", async (t) => {
  mock.timers.enable({ apis: ["setTimeout"] });
  const { tap, commit, taken } = tapped();
  tap.watch({ hold: { number: 1, isBefore: false } });
  commit(1);
  mock.timers.tick(HOLD_MAX_MS - 1);
  const before = taken();
  mock.timers.tick(1);
  mock.timers.reset();
  t.match(before, /flush-held 1$/);
  t.equal(taken(), "flush-hold-expired, reply 1");
});
