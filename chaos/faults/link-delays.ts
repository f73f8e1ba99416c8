/**
 * Slows and restores network links for `delay-link`, through the rig: the harness's handle on the
 * running cluster. Delays may overlap on a link. Each direction then has the newest latency (with
 * its jitter), the newest bandwidth limit and the newest loss.
 */
import { counted } from "../../harness/check/shared/wording.ts";
import type { Direction, LinkDelay, Rig } from "../../harness/rig/rig.ts";
import { type ActiveFault, orHeal, type Proof } from "./fault.ts";
import type { LinkTarget } from "./link-target.ts";
import { addedUp, createOverlaps, letGo } from "./overlaps.ts";

interface Delay {
  readonly by: LinkDelay;
  readonly direction: Direction;
}

const WAYS = ["forward", "backward"] as const;
type Way = (typeof WAYS)[number];

const delaysOf = createOverlaps<Delay>();

/** Slows these links until healed. If it throws, it first removes its own delays. */
export async function delayLinks(
  { name, links }: LinkTarget,
  by: LinkDelay,
  rig: Rig,
): Promise<ActiveFault> {
  const counts = () => new Map(links.map(({ id }) => [id, rig.delayed(id)]));
  let before = counts();
  const own = links.map(({ id, direction }) => ({ id, delay: { by, direction } }));
  const heal = async (): Promise<void> => {
    for (const { id, delay } of own) {
      if (!letGo(delaysOf(id, rig), delay)) continue;
      await rig.undelay([id]);
      await apply(id, "both", rig);
    }
  };
  const at = rig.now();
  await orHeal(heal, async () => {
    for (const { id, delay } of own) {
      delaysOf(id, rig).push(delay);
      await apply(id, delay.direction, rig);
    }
  });
  const inForce = (): readonly (LinkDelay | null)[] =>
    own.flatMap(({ id, delay }) => waysOf(delay.direction).map((way) => sumOf(id, way, rig)));
  const isAdded = inForce().some((sum) => sum !== null && !includes(by, sum));
  return {
    target: name,
    at,
    heal,
    isReplaced: () => inForce().some((sum) => sum === null || !includes(sum, by)),
    resetProof() {
      before = counts();
    },
    proof: () => proofOf(before, isAdded, rig),
  };
}

function waysOf(direction: Direction): readonly Way[] {
  return direction === "both" ? WAYS : [direction];
}

/** What all delays on a link amount to in one direction; null if there is none. */
function sumOf(link: string, way: Way, rig: Rig): LinkDelay | null {
  const own = delaysOf(link, rig).filter(({ direction }) => waysOf(direction).includes(way));
  const all = addedUp(own, rig).map(({ by }) => by);
  if (all.length <= 1) return all[0] ?? null;
  const { latencyMs = 0, jitterMs = 0 } = all.findLast((by) => by.latencyMs > 0) ?? {};
  const { rateKBps = 0 } = all.findLast((by) => by.rateKBps > 0) ?? {};
  const { lossPercent = 0 } = all.findLast((by) => (by.lossPercent ?? 0) > 0) ?? {};
  return { latencyMs, jitterMs, rateKBps, lossPercent };
}

/** Whether `whole` has everything that `part` sets. */
function includes(whole: LinkDelay, part: LinkDelay): boolean {
  const hasLatency = whole.latencyMs === part.latencyMs && whole.jitterMs === part.jitterMs;
  return (
    (part.latencyMs === 0 || hasLatency) &&
    (part.rateKBps === 0 || whole.rateKBps === part.rateKBps) &&
    ((part.lossPercent ?? 0) === 0 || whole.lossPercent === part.lossPercent)
  );
}

async function apply(link: string, direction: Direction, rig: Rig): Promise<void> {
  const [forward, backward] = WAYS.map((way) => sumOf(link, way, rig));
  if (forward && backward && includes(forward, backward) && includes(backward, forward)) {
    await rig.delay([link], forward, direction);
    return;
  }
  if (forward && direction !== "backward") await rig.delay([link], forward, "forward");
  if (backward && direction !== "forward") await rig.delay([link], backward, "backward");
}

/** @param isAdded the links also keep something that an earlier delay has set */
function proofOf(before: ReadonlyMap<string, number>, isAdded: boolean, rig: Rig): Proof {
  const fast = [...before].filter(([link, count]) => rig.delayed(link) <= count);
  const looked = `${counted(before.size, "link")} slowed${isAdded ? " in addition to an earlier delay" : ""}`;
  if (fast.length > 0) {
    const names = fast.map(([link]) => link).join(", ");
    return { hasBitten: false, why: `${looked}, but no delay was observed on ${names}` };
  }
  return { hasBitten: true, why: `${looked}, delay observed on each` };
}
