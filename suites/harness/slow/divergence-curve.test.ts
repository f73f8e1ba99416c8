/**
 * The divergence curve rests on checksums that the hosts report. Here each of its samples is held
 * against the bytes on the simulated disks at that moment, and against the disk audit.
 */

import t, { type Test } from "tap";
import { parseClusterSpec } from "../../../chaos/plan/topology.ts";
import { BLOCK_BYTES, readDisk } from "../../../harness/check/disk/disk-image.ts";
import { auditDisks } from "../../../harness/check/disk/divergence.ts";
import type { DivergenceSample } from "../../../harness/record/divergence.ts";
import { eventsNamed, isEvent } from "../../../harness/record/events.ts";
import type { SiteName } from "../../../harness/rig/rig.ts";
import { hostOf } from "../../../harness/systems/pair/sim/cluster.ts";
import { type SimParts, startParts } from "../../../harness/systems/pair/sim/start-sim.ts";
import { sampled } from "../../support/size.ts";

const BLOCKS = 1_024;
/** A client has one write in flight. Its value spans up to two blocks of the guest's log. */
const IN_FLIGHT_BLOCKS = 2;
const VALUE = "x".repeat(3_000);

class Trial {
  readonly rig: SimParts["rig"];
  readonly samples: (DivergenceSample & { readonly onDisk: number })[] = [];
  readonly #parts: SimParts;
  #isWriting = true;

  constructor(topology: object, level: 2 | 3 = 2) {
    const spec = parseClusterSpec(
      { volumeBlocks: BLOCKS, preferred: "a", ...topology },
      { seed: 1, level },
    );
    this.#parts = startParts(spec, { runDir: null, scenario: "test/curve" });
    this.rig = this.#parts.rig;
  }

  async start(periodsMs: Partial<Record<SiteName, number>> = { a: 30 }): Promise<void> {
    await this.untilRedundant();
    this.#parts.world.log.observe((event) => {
      if (isEvent(event, "divergence")) this.samples.push({ ...event, onDisk: this.onDisk() });
    });
    for (const [site, ms] of Object.entries(periodsMs)) this.#write(site as SiteName, ms);
    await this.run(1_000);
  }

  run(ms: number): Promise<void> {
    return this.rig.until(this.rig.now() + ms * 1_000);
  }

  async untilRedundant(): Promise<void> {
    await this.run(100);
    if (!(await this.rig.waitFor(() => this.rig.isRedundant(), this.rig.now() + 20e6)))
      throw new Error("not redundant");
  }

  /** Stops the clients, so that no write is in flight, and returns the curve's value. */
  async atRest(): Promise<number | undefined> {
    this.#isWriting = false;
    await this.run(400);
    this.#isWriting = true;
    return eventsNamed(this.rig.events(), "divergence").at(-1)?.blocks;
  }

  volumeOf(host: string): Buffer {
    const disk = hostOf(this.#parts.cluster, host).disk();
    const image = readDisk(disk);
    const volume = image.kind === "formatted" ? image.vms[0]?.volumes[0] : undefined;
    const bytes = BLOCKS * BLOCK_BYTES;
    return volume === undefined ? Buffer.alloc(bytes) : Buffer.from(disk.read(volume.data, bytes));
  }

  onDisk(): number {
    return differing([...this.#parts.cluster.hosts.keys()].map((host) => this.volumeOf(host)));
  }

  links(pattern: RegExp): readonly string[] {
    return this.rig.topology.links.map(({ id }) => id).filter((id) => pattern.test(id));
  }

  #write(site: SiteName, periodMs: number): void {
    const session = this.rig.connect(site);
    const later = (): void => this.rig.clientClock.after(periodMs * 1_000, next);
    const next = (): void => {
      if (this.#isWriting && session.isOpen())
        session.invoke("write", [site, `${this.rig.now()}${VALUE}`], later);
      else later();
    };
    later();
  }
}

function differing(volumes: readonly Buffer[]): number {
  let count = 0;
  for (let at = 0; at < BLOCKS * BLOCK_BYTES; at += BLOCK_BYTES) {
    const [first, ...others] = volumes.map((volume) => volume.subarray(at, at + BLOCK_BYTES));
    if (others.some((other) => first?.equals(other) !== true)) count += 1;
  }
  return count;
}

async function assertCurve(t: Test, trial: Trial, inFlight = IN_FLIGHT_BLOCKS): Promise<void> {
  await trial.untilRedundant();
  t.same([await trial.atRest(), trial.onDisk()], [0, 0], "it returns to zero");
  const { samples } = trial;
  t.ok(samples.length >= 10 && samples.some(({ onDisk }) => onDisk >= 25), "the copies drifted");
  t.same(
    samples.filter(({ blocks, onDisk }) => Math.abs(blocks - onDisk) > inFlight),
    [],
  );
}

for (const level of sampled([2, 3], 1)) {
  await t.test(`a hang at Level ${level}`, async (t) => {
    const trial = new Trial({}, level);
    await trial.start();
    t.same(trial.samples, [], "writes in flight between hosts in sync are no divergence");
    await trial.rig.pause("a");
    await trial.run(1_500);
    const blocks = await trial.atRest();
    const [left, right] = trial.rig.disks();
    t.equal(blocks, left && right && auditDisks(left, right).divergence.knownBlocks);
    await trial.rig.resume("a");
    await assertCurve(t, trial);
  });
}

await t.test("a slow resync of a blank disk", async (t) => {
  const trial = new Trial({ policy: { resyncKBps: 200 } });
  await trial.start();
  await trial.rig.kill("b");
  await trial.atRest();
  await trial.rig.replaceDisk("b", null);
  await trial.rig.start("b");
  t.equal(await trial.atRest(), trial.onDisk(), "only the written blocks differ");
  await assertCurve(t, trial);
});

await t.test("a split brain, with what each side wrote", async (t) => {
  const trial = new Trial({ quorum: "none", sites: "two", peerLoss: "continue" });
  await trial.start({ a: 30, b: 90 });
  await trial.atRest();
  const shared = trial.volumeOf("a");
  const between = trial.links(/^(a|s1)\W+(b|s2)\b|^b\W+s1\b/);
  await trial.rig.cut(between, "blackhole", "both");
  await trial.atRest();
  await trial.run(2_000);
  t.equal(await trial.atRest(), trial.onDisk());
  const [a = 0, b = 0] = ["a", "b"].map((host) => differing([shared, trial.volumeOf(host)]));
  t.ok(a > b && b > 5, `the sides wrote ${a} and ${b} blocks`);
  t.same(trial.samples.at(-1)?.sides, { a, b });
  await trial.rig.mend(between);
  await trial.run(1_000);
  await trial.rig.operator("a", { op: "resolve", keep: "a", damaged: false });
  await assertCurve(t, trial, 2 * IN_FLIGHT_BLOCKS);
});

await t.test("a recovery site behind a cut WAN", async (t) => {
  const trial = new Trial({ dr: "80ms" });
  await trial.start();
  await trial.rig.cut(trial.links(/wan/), "blackhole", "both");
  await trial.run(1_500);
  t.equal(await trial.atRest(), trial.onDisk());
  t.equal(trial.samples.at(-1)?.recoveryBlocks, trial.onDisk());
  await trial.rig.mend(trial.links(/wan/));
  await assertCurve(t, trial);
});
