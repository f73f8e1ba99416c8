/**
 * A report explains lost writes in a few sentences, and none may contradict the history. Method:
 * seeded random histories with random faults, failovers and periods of lost writes. Each sentence
 * is checked against what the generator did.
 */
import t from "tap";
import { describeIncidents } from "../../../../harness/check/causes/describe.ts";
import type { FaultPeriod, Incident } from "../../../../harness/check/causes/incidents.ts";
import { lossesIn } from "../../../../harness/check/causes/losses.ts";
import type { Operation } from "../../../../harness/check/shared/operations.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";
import { forkRandom } from "../../../../harness/workload/random/forked-random.ts";
import { sized } from "../../../support/size.ts";

const EFFECTS = ["power", "crash", "crash", "other", "write-error", "damage"] as const;
const STEP_US = 100_000;
const STEPS = 80;
const LATENCY_US = 1_000;

interface Write {
  readonly at: number;
  readonly node: string;
  readonly isLost: boolean;
}

interface World {
  readonly writes: readonly Write[];
  readonly faults: readonly FaultPeriod[];
  readonly failoverAt: number;
}

function worldOf(seed: number): World {
  const random = forkRandom(seed, "causes");
  const faults = [15, 45].slice(0, random.below(3)).map((step): FaultPeriod => {
    const effect = EFFECTS[random.below(EFFECTS.length)] ?? "other";
    const at = (step + random.below(10)) * STEP_US + STEP_US / 2;
    const until = at + (1 + random.below(10)) * STEP_US;
    return { fault: effect, target: "a", at, until, effect, isWide: random.below(2) === 0 };
  });
  const failoverAt = random.below(3) === 0 ? (faults[0]?.until ?? Infinity) : Infinity;
  // Losses begin and end at the edges of faults more often than chance would have it.
  const edges = [0, Infinity, ...faults.flatMap(({ at, until }) => [at, until, at - 3 * STEP_US])];
  const instant = (): number =>
    edges[random.below(edges.length + 2)] ?? random.below(STEPS) * STEP_US;
  const periods = [0, 1].map(() => ({ from: instant(), to: instant() }));
  const outages = faults.filter(() => random.below(3) > 0);
  const writes = Array.from({ length: STEPS }, (_, step) => step * STEP_US)
    .filter((at) => !outages.some((fault) => at > fault.at && at < fault.until))
    .map((at) => ({
      at,
      node: at > failoverAt ? "b" : "a",
      isLost: periods.some(({ from, to }) => at >= from && at < to),
    }));
  return { writes, faults, failoverAt };
}

function incidentsIn({ writes, faults, failoverAt }: World): readonly Incident[] {
  const operations = writes.flatMap(({ at, node, isLost }, index): Operation[] => {
    const shared = { process: index, key: `k${index}`, expected: null, site: null, node };
    const acknowledged = { kind: "ok", at, value: null } as const;
    const found = { kind: "ok", at: 2e9, value: isLost ? null : "v" } as const;
    const sentAt = at - LATENCY_US;
    return [
      {
        ...shared,
        op: 2 * index,
        role: "load",
        f: "write",
        value: "v",
        invokedAt: sentAt,
        end: acknowledged,
      },
      {
        ...shared,
        op: 2 * index + 1,
        role: "readback",
        f: "read",
        value: null,
        invokedAt: 1e9,
        end: found,
      },
    ];
  });
  const promotions = [
    { at: 0, host: "a" },
    { at: failoverAt, host: "b" },
  ];
  const events = promotions
    .filter(({ at }) => Number.isFinite(at))
    .map((fields): RunEvent => ({ ...fields, source: "harness", what: "promoted" }));
  return lossesIn({ operations, faults, events });
}

/** For each kind of sentence, whether it is true of the generated history. */
function claimsOf({ writes, faults, failoverAt }: World, { from, to, fault }: Incident) {
  const { at = Number.NaN, until = Number.NaN, effect } = fault ?? {};
  const keptIn = (start: number, end: number): number =>
    writes.filter((write) => !write.isLost && write.at > start && write.at < end).length;
  const lost = writes.filter((write) => write.isLost && write.at >= from && write.at <= to);
  const areLast = from < at && keptIn(from, at) === 0;
  const previous = writes.findLast((write) => write.at < from)?.at ?? -Infinity;
  return [
    [/Later writes survived/, keptIn(to, Infinity) > 0],
    [/No later write was found/, keptIn(to, Infinity) === 0],
    [/of that period survived/, keptIn(from, to) > 0],
    [/no fault active/, faults.every((other) => other.until < from || other.at > to)],
    [/ s, before /, to < at],
    [/ s, during /, from >= at && to <= until],
    [/ s, after /, from > until],
    [/first write after/, faults.some((other) => other.until < from && previous <= other.until)],
    [
      /were replicated/,
      lost.every(({ node }) => node === "a") &&
        keptIn(from, failoverAt) === 0 &&
        keptIn(failoverAt, Infinity) > 0,
    ],
    [/synced to disk/, effect === "power" && areLast],
    [/only in memory/, effect === "crash" && areLast],
    [
      /during the fault/,
      lost.some((write) => write.at > at && write.at < until) && keptIn(to, Infinity) > 0,
    ],
  ] as const;
}

await t.test("every sentence is true of its history", async (t) => {
  const contradictions: string[] = [];
  const said = new Map<string, number>();
  for (let seed = 1; seed <= sized({ small: 200, full: 3_000 }); seed += 1) {
    const world = worldOf(seed);
    for (const incident of incidentsIn(world)) {
      const text = describeIncidents([incident]);
      for (const [sentence, isTrue] of claimsOf(world, incident)) {
        const isSaid = sentence.test(text);
        said.set(sentence.source, (said.get(sentence.source) ?? 0) + Number(isSaid));
        if (isSaid && !isTrue) contradictions.push(`seed ${seed}, ${sentence.source}: ${text}`);
      }
    }
  }
  t.same(contradictions.slice(0, 5), []);
  const unsaid = [...said].filter(([, count]) => count === 0);
  const mayBeUnsaid = sized({ small: said.size / 2, full: 0 });
  t.ok(unsaid.length <= mayBeUnsaid, "the kinds of sentence came up", { unsaid });
});
