/**
 * The resync window limits the bytes in flight. It must fill a link and keep its queue short. The
 * tests run it against a model of one link, with times in virtual milliseconds.
 */
import t from "tap";
import { ResyncWindow, WINDOW_MAX } from "../../../../../node/core/pair/state/resync-window.ts";
import { BLOCK_SIZE } from "../../../../../node/core/units.ts";

interface Link {
  readonly roundTrip: number;
  readonly bytesPerMs: number;
}

const GIGABIT = 125_000;

/** A source with endless data to copy, behind one first-in, first-out link. */
class Copy {
  readonly window = new ResyncWindow();
  readonly #blocks: { sentAt: number; ackAt: number; inFlight: number }[] = [];
  #now = 0;
  #linkFreeAt = 0;

  run({ roundTrip, bytesPerMs }: Link, duration: number): { share: number; longestDelay: number } {
    const end = this.#now + duration;
    let bytes = 0;
    let longestDelay = 0;
    while (this.#now < end) {
      while (this.#blocks.length * BLOCK_SIZE < this.window.bytes) {
        this.#linkFreeAt = Math.max(this.#now, this.#linkFreeAt) + BLOCK_SIZE / bytesPerMs;
        const inFlight = (this.#blocks.length + 1) * BLOCK_SIZE;
        this.#blocks.push({ sentAt: this.#now, ackAt: this.#linkFreeAt + roundTrip, inFlight });
      }
      const block = this.#blocks.shift();
      if (block === undefined) throw new Error("the window is closed");
      this.#now = Math.max(this.#now, block.ackAt);
      const delay = this.#now - block.sentAt;
      this.window.acknowledged({ bytes: BLOCK_SIZE, delay, inFlight: block.inFlight });
      bytes += BLOCK_SIZE;
      longestDelay = Math.max(longestDelay, delay);
    }
    return { share: bytes / (duration * bytesPerMs), longestDelay };
  }
}

for (const roundTrip of [5, 11, 40, 80]) {
  await t.test(`at ${roundTrip} ms it fills 1 Gbit/s and never doubles the delay`, async (t) => {
    const { share, longestDelay } = new Copy().run(
      { roundTrip, bytesPerMs: GIGABIT },
      100 * roundTrip,
    );
    t.ok(share > 0.8, `${share} of the link`);
    t.ok(longestDelay < 1.8 * roundTrip, `${longestDelay} ms`);
  });
}

await t.test("it backs off when the link loses nine tenths of its bandwidth", async (t) => {
  const copy = new Copy();
  copy.run({ roundTrip: 20, bytesPerMs: GIGABIT }, 1_000);
  const thin = { roundTrip: 20, bytesPerMs: GIGABIT / 10 };
  t.ok(copy.run(thin, 1_500).longestDelay > 200, "the old window queues");
  const { share, longestDelay } = copy.run(thin, 1_000);
  t.ok(share > 0.95, `${share} of the link`);
  t.ok(longestDelay < 35, `${longestDelay} ms`);
});

await t.test("it fills the link again after the route has become longer", async (t) => {
  const copy = new Copy();
  copy.run({ roundTrip: 5, bytesPerMs: GIGABIT }, 500);
  for (const roundTrip of [11, 40]) {
    copy.run({ roundTrip, bytesPerMs: GIGABIT }, 3_000);
    const { share } = copy.run({ roundTrip, bytesPerMs: GIGABIT }, 500);
    t.ok(share > 0.9, `${share} of the link at ${roundTrip} ms`);
  }
});

await t.test("it is bounded on a link without a limit", async (t) => {
  const copy = new Copy();
  copy.run({ roundTrip: 50, bytesPerMs: Number.POSITIVE_INFINITY }, 1_500);
  t.equal(copy.window.bytes, WINDOW_MAX);
});

await t.test("on a thin link it keeps a few blocks in flight", async (t) => {
  const copy = new Copy();
  copy.run({ roundTrip: 11, bytesPerMs: 250 }, 60_000);
  t.ok(copy.window.bytes <= 16 * BLOCK_SIZE, `${copy.window.bytes} bytes`);
});
