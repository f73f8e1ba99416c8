/** The silent loss of the active site under load, and its return. */
import type { Micros } from "../../../harness/record/types.ts";
import type { ClusterSpec, Rig } from "../../../harness/rig/rig.ts";
import { timingOf } from "../../../harness/rig/sites.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import type { ActiveFault } from "../../faults/fault.ts";
import { cutSitePower } from "../../faults/site-faults.ts";
import { redundantWithinMs } from "../../run/timeline/spans.ts";
import { Incomplete, type Load } from "./load.ts";
import type { Testbed } from "./testbed.ts";

/** Each site writes on this timetable. It is the resolution of the downtime. */
const PROBE_PERIOD_US = 5_000;
/** Writes acknowledged before the loss, and after the takeover: the resync copies the latter. */
const WRITES = { before: 20, after: 100 } as const;
const ATTEMPTS = 5;
const TAKEOVER_ALLOWANCE_MS = 10_000;

export interface SiteLoss {
  /** The longest gap between acknowledgements at site b. */
  readonly downtimeMs: number;
  readonly fault: ActiveFault;
}

/**
 * Cuts the power of site a while both sites write.
 *
 * @throws Incomplete when site b does not take over
 */
export async function loseActiveSite(
  bed: Testbed,
  load: Load,
  spec: ClusterSpec,
): Promise<SiteLoss> {
  const { rig } = bed;
  const [lost, surviving] = [bed.connect("a"), bed.connect("b")];
  const acks: Micros[] = [];
  const withinMs =
    TAKEOVER_ALLOWANCE_MS + 2 * (systemOf(spec).unnoticedMs?.(spec) ?? timingOf(spec).silence);
  /** Writes until site b has `count` acknowledgements of writes sent while `isCounted` held. */
  const probe = async (count: number, isCounted: () => boolean, failure: string): Promise<void> => {
    const deadline = rig.now() + withinMs * 1_000;
    const progress = { counted: 0 };
    while (progress.counted < count) {
      if (rig.now() > deadline) throw new Incomplete(`${failure} within ${withinMs} ms`);
      const weight = isCounted() ? 1 : 0;
      if (lost.isOpen()) load.write(lost, 0, () => undefined);
      load.write(surviving, 0, (isOk) => {
        if (!isOk) return;
        acks.push(rig.now());
        progress.counted += weight;
      });
      await rig.until(rig.now() + PROBE_PERIOD_US);
    }
  };
  try {
    await endRedundant(rig, spec, () => probe(WRITES.before, () => true, "site b was not served"));
    const lastAck = acks.length - 1;
    const silence = async (): Promise<ActiveFault> => {
      const fault = await cutSitePower.inject({ on: "site-a" }, rig, { images: [] });
      rig.report("fault", {
        fault: "cut-site-power",
        target: fault.target,
        state: "injected",
        atInjectUs: fault.at,
      });
      lost.close();
      return fault;
    };
    const hasTakenOver = (): boolean =>
      rig.hosts().some(({ host, runs }) => host !== rig.topology.hosts[0] && runs);
    // The probes continue during the injection, or its duration would count as downtime.
    const [fault] = await Promise.all([
      silence(),
      probe(WRITES.after, hasTakenOver, "site b did not take over"),
    ]);
    const window = acks.slice(lastAck);
    const gaps = window.map((at, index) => at - (window[index - 1] ?? at));
    return { downtimeMs: Math.max(...gaps) / 1_000, fault };
  } finally {
    lost.close();
    surviving.close();
  }
}

/**
 * Repeats `work` if a lossy link caused a false failover during it. Site b would have a stale copy
 * and rightly refuse to take over.
 */
async function endRedundant(rig: Rig, spec: ClusterSpec, work: () => Promise<void>): Promise<void> {
  for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
    await untilRedundant(rig, spec, "a false failover");
    if (rig.resolve("active") !== rig.resolve("site-a")) break;
    await work();
    if (rig.isRedundant()) return;
  }
  throw new Incomplete("false failovers prevented the test of a site loss");
}

/**
 * Restarts host a without its unflushed writes. Returns the milliseconds until it is in sync.
 *
 * @throws Incomplete when the pair does not become redundant
 */
export async function restoreSite(
  { fault }: SiteLoss,
  rig: Rig,
  spec: ClusterSpec,
): Promise<number> {
  await fault.heal();
  const startedAt = rig.now();
  await untilRedundant(rig, spec, "the site's return");
  return (rig.now() - startedAt) / 1_000;
}

/** @throws Incomplete */
export async function untilRedundant(rig: Rig, spec: ClusterSpec, since: string): Promise<void> {
  const withinMs = 2 * redundantWithinMs(spec);
  if (await rig.waitFor(() => rig.isRedundant(), rig.now() + withinMs * 1_000)) return;
  throw new Incomplete(`the pair was not redundant within ${withinMs} ms of ${since}`);
}
