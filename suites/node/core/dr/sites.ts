/**
 * Two disaster recovery sites on in-memory disks, joined by a link that the test controls. A test
 * writes through `primary.write`, advances the virtual clock with `run`, and inspects each site's
 * disk and reported events.
 */
import type { Random } from "../../../../harness/workload/random/forked-random.ts";
import { sumOfBlock } from "../../../../node/core/block-sum.ts";
import type { DrConfig, WanEffect } from "../../../../node/core/dr/contract/messages.ts";
import { type CopyDevice, readRecord, serveCopy } from "../../../../node/core/dr/copy.ts";
import type { SitePort } from "../../../../node/core/dr/port.ts";
import { Site } from "../../../../node/core/dr/site.ts";
import { Wan } from "../../../../node/core/dr/wan.ts";
import { BLOCK_SIZE, SECTOR_SIZE, ZERO_BLOCK_SUM } from "../../../../node/core/units.ts";
import { encodeDr, parseWanFrame } from "../../../../node/wire/dr.ts";

export const GUEST_BLOCKS = 5_000;

export class MemoryDevice implements CopyDevice {
  readonly guestBlocks = GUEST_BLOCKS;
  readonly #durable: Map<number, Uint8Array>;
  readonly #cached = new Map<number, Uint8Array>();
  /** Corrupt blocks, and whether the host has found them. */
  damaged: { readonly volume: number; readonly lba: number; isKnown: boolean }[] = [];
  beforeFlush = (): void => undefined;

  constructor(durable = new Map<number, Uint8Array>()) {
    this.#durable = durable;
  }

  peek(volume: number, lba: number): Uint8Array | undefined {
    const key = volume * GUEST_BLOCKS + lba;
    return this.#cached.get(key) ?? this.#durable.get(key);
  }

  write(volume: number, lba: number, data: Uint8Array): void {
    this.#cached.set(volume * GUEST_BLOCKS + lba, data.slice());
    this.damaged = this.damaged.filter((block) => block.volume !== volume || block.lba !== lba);
  }

  damage(volume: number, lba: number, isKnown: boolean): void {
    this.write(volume, lba, new Uint8Array(BLOCK_SIZE).fill(0xee));
    this.damaged.push({ volume, lba, isKnown });
  }

  flush(): void {
    this.beforeFlush();
    for (const [key, data] of this.#cached) this.#durable.set(key, data);
    this.#cached.clear();
  }

  /** What a power failure now could leave: each cached block is lost, torn or whole. */
  crashed(random: Random): MemoryDevice {
    const left = new Map(this.#durable);
    for (const [key, data] of this.#cached) {
      const block = left.get(key)?.slice() ?? new Uint8Array(BLOCK_SIZE);
      block.set(data.subarray(0, [0, SECTOR_SIZE, BLOCK_SIZE][random.below(3)]));
      left.set(key, block);
    }
    return new MemoryDevice(left);
  }

  /** Identifies the contents of the guest's volume. */
  fingerprint(): number {
    let sum = 0;
    for (const [key, data] of new Map([...this.#durable, ...this.#cached])) {
      if (key < GUEST_BLOCKS) sum ^= Math.imul(sumOfBlock(data) - ZERO_BLOCK_SUM, 2 * key + 1);
    }
    return sum;
  }
}

export class TestSite {
  readonly device = new MemoryDevice();
  readonly sent: WanEffect[] = [];
  readonly notes: Readonly<Record<string, unknown>>[] = [];
  /** The volume's fingerprint at each save. */
  readonly saved: number[] = [];
  readonly wan = new Wan((effect) => this.sent.push(effect));
  readonly site: Site;
  saveError: string | null = null;
  isDiskStalled = false;
  now = 0;
  readonly #work: (() => void)[] = [];
  #writes = 0;
  #file = new MemoryDevice();

  constructor(site: DrConfig["site"], lineage: string = site) {
    const port: SitePort = {
      config: { site, rttMs: 20 },
      guestBlocks: GUEST_BLOCKS,
      now: () => this.now,
      request: (request, done) =>
        this.#work.push(() => {
          const found = serveCopy(this.device, request);
          done({ ...found, entry: 0, lastWrite: 0, record: readRecord(this.device) });
        }),
      whenDurable: (done) => this.#work.push(done),
      save: ({ blocks, isFirst, isLast }, done) => {
        if (isFirst) this.#file = new MemoryDevice();
        for (const { lba, data } of blocks) this.#file.write(0, lba, data);
        if (isLast && this.saveError === null) this.saved.push(this.#file.fingerprint());
        done(this.saveError);
      },
      corrupt: () => this.device.damaged.filter(({ isKnown }) => isKnown),
      verifyDisk: (done) =>
        this.#work.push(() => {
          for (const block of this.device.damaged) block.isKnown = true;
          done();
        }),
      note: (note) => this.notes.push({ ...note }),
    };
    this.site = new Site(port, this.wan, lineage);
  }

  /** The guest writes new contents to `count` blocks. */
  write(first: number, count = 1): void {
    for (let lba = first; lba < first + count; lba += 1) {
      this.#writes += 1;
      const data = new Uint8Array(new Uint32Array(BLOCK_SIZE / 4).fill(this.#writes).buffer);
      this.device.write(0, lba, data);
      this.site.onWrite({ lba, data });
    }
    this.device.flush();
  }

  last(what: string): Readonly<Record<string, unknown>> | undefined {
    return this.notes.findLast((note) => note["what"] === what);
  }

  tick(): void {
    this.now += 10;
    if (!this.isDiskStalled) for (const work of this.#work.splice(0)) work();
    this.site.advance();
    this.wan.advance(this.site.record, this.now);
  }

  receive({ conn, frame }: WanEffect): void {
    if (frame === null) return;
    const parsed = parseWanFrame(encodeDr(frame));
    if (!parsed.ok) throw new Error(parsed.why);
    const link = this.wan.onEvent(
      { kind: "wan", what: "frame", conn, frame: parsed.value },
      this.now,
    );
    if (link !== null && !this.site.onMessage(link, parsed.value)) this.wan.close(link);
  }
}

export class Sites {
  primary = new TestSite("primary");
  readonly recovery = new TestSite("recovery");
  /** Frames queue up in `sent`. */
  isBlocked = false;
  /** Frames that leave the primary site every 10 ms. */
  framesPerTick = Number.POSITIVE_INFINITY;
  #conn = 0;

  run(ms: number): this {
    const both = [this.primary, this.recovery];
    for (let passed = 0; passed < ms; passed += 10) {
      for (const site of both) site.tick();
      if (this.isBlocked) continue;
      for (const effect of this.primary.sent.splice(0, this.framesPerTick))
        this.recovery.receive(effect);
      for (const effect of this.recovery.sent.splice(0)) this.primary.receive(effect);
      if (both.every(({ wan }) => wan.links.has(this.#conn))) continue;
      this.#conn += 1;
      for (const { wan, now } of both) {
        wan.onEvent({ kind: "wan", what: "down", conn: this.#conn - 1 }, now);
        wan.onEvent({ kind: "wan", what: "up", conn: this.#conn }, now);
      }
    }
    return this;
  }
}
