/**
 * The planner decides where a pool (hosts with shared storage) restarts VMs, and how many host
 * failures it tolerates. On random small pools it must agree with an exhaustive search over all
 * failures and placements.
 */
import fc from "fast-check";
import t from "tap";
import {
  admit,
  failuresTolerated,
  nextStart,
  type PlannedVm,
  type Pool,
  PRIORITIES,
  startAll,
} from "../../../../node/core/pool/planner.ts";
import { sized } from "../../../support/size.ts";

const RUNS = { seed: 1, numRuns: sized({ small: 200, full: 600 }) };

const hostsOf = (...sizes: number[]): Pool["hosts"] =>
  sizes.map((memoryPages, index) => ({ host: `h${index}`, memoryPages }));
const vmsOf = (...sizes: number[]): Pool["vms"] =>
  sizes.map((memoryPages, index) => ({ vm: `vm${index + 1}`, memoryPages, priority: "normal" }));
const reserved = ({ vms }: Pool): Pool["vms"] =>
  vms.filter(({ priority }) => priority !== "best-effort");

/** Each VM runs on a random host if it fits there, and is stopped otherwise. */
const pools: fc.Arbitrary<Pool> = fc
  .tuple(
    fc.array(fc.integer({ min: 2, max: 12 }), { minLength: 2, maxLength: 5 }),
    fc.array(
      fc.record({
        memoryPages: fc.integer({ min: 1, max: 6 }),
        priority: fc.constantFrom(...PRIORITIES),
        on: fc.nat(5),
      }),
      { minLength: 1, maxLength: 6 },
    ),
  )
  .map(([sizes, drawn]) => {
    const vms = drawn.map((vm, index) => ({ ...vm, vm: `vm${index + 1}` }));
    const pool = { hosts: hostsOf(...sizes), vms, placement: new Map<string, string>() };
    for (const { vm, on } of vms) {
      pool.placement.set(vm, `h${on}`);
      if (on >= sizes.length || !fits(pool)) pool.placement.delete(vm);
    }
    return pool;
  });

function fits({ hosts, vms, placement }: Pool): boolean {
  return hosts.every(({ host, memoryPages }) => {
    const own = vms.filter(({ vm }) => placement.get(vm) === host);
    return own.reduce((used, vm) => used + vm.memoryPages, 0) <= memoryPages;
  });
}

/** Tries every host for every stopped VM among `wanted`. */
function canRun(pool: Pool, wanted: readonly PlannedVm[]): boolean {
  const next = wanted.find(({ vm }) => !pool.placement.has(vm));
  if (!fits(pool) || next === undefined) return fits(pool);
  return pool.hosts.some(({ host }) =>
    canRun({ ...pool, placement: new Map(pool.placement).set(next.vm, host) }, wanted),
  );
}

/** What is left after each possible set of failures, the empty one included. */
function afterFailures(pool: Pool): readonly Pool[] {
  return Array.from({ length: 2 ** pool.hosts.length }, (_, bits) => {
    const hosts = pool.hosts.filter((_host, index) => (bits >> index) % 2 === 1);
    const running = [...pool.placement].filter(([, on]) => hosts.some(({ host }) => host === on));
    return { ...pool, hosts, placement: new Map(running) };
  });
}

function exhaustiveTolerance(pool: Pool): number {
  const fatal = afterFailures(pool).filter(
    (left) => left.hosts.length === 0 || !canRun(left, reserved(pool)),
  );
  return Math.min(...fatal.map(({ hosts }) => pool.hosts.length - hosts.length)) - 1;
}

await t.test("the number of tolerated failures is exact", async (t) => {
  const seen = new Set<number>();
  fc.assert(
    fc.property(pools, (pool) => {
      seen.add(failuresTolerated(pool));
      return failuresTolerated(pool) === exhaustiveTolerance(pool);
    }),
    RUNS,
  );
  t.same(
    [...seen].sort((a, b) => a - b),
    [-1, 0, 1, 2, 3, 4],
    "the sample covers every result",
  );
});

await t.test("after any failure, exactly the VMs that fit by priority restart", async (t) => {
  const isOptimal = (left: Pool): boolean => {
    const placement = startAll(left);
    const wanted: PlannedVm[] = [];
    for (const vm of PRIORITIES.flatMap((name) =>
      left.vms.filter(({ priority }) => priority === name),
    )) {
      if (canRun(left, [...wanted, vm])) wanted.push(vm);
    }
    return (
      fits({ ...left, placement }) &&
      [...left.placement].every(([vm, host]) => placement.get(vm) === host) &&
      left.vms.every((vm) => placement.has(vm.vm) === wanted.includes(vm))
    );
  };
  t.doesNotThrow(() =>
    fc.assert(
      fc.property(pools, (pool) => afterFailures(pool).every(isOptimal)),
      RUNS,
    ),
  );
});

await t.test("an admitted pool runs every VM and tolerates what was asked", async (t) => {
  const outcomes = new Set<boolean>();
  fc.assert(
    fc.property(pools, fc.nat(1), (pool, failures) => {
      const admission = admit(pool.hosts, pool.vms, failures);
      outcomes.add(admission.ok);
      if (!admission.ok) return admission.tolerated < failures;
      const { placement } = admission;
      return (
        placement.size === pool.vms.length &&
        exhaustiveTolerance({ ...pool, placement }) >= failures
      );
    }),
    RUNS,
  );
  t.equal(outcomes.size, 2);
});

await t.test("the first VM that breaks the tolerance is named", async (t) => {
  t.match(admit(hostsOf(4, 4, 4), vmsOf(4, 4), 1), { ok: true, tolerated: 1 });
  t.same(admit(hostsOf(4, 4, 4), vmsOf(4, 4, 4, 4), 1), { ok: false, vm: "vm3", tolerated: 0 });
  t.same(admit(hostsOf(4, 4), vmsOf(5), 0), { ok: false, vm: "vm1", tolerated: -1 });
});

await t.test(
  "it finds packings that a greedy search misses, and starts high priority first",
  async (t) => {
    const vms = [...vmsOf(3, 3, 2, 2), { vm: "db", memoryPages: 2, priority: "high" } as const];
    const pool: Pool = { hosts: hostsOf(6, 6), vms, placement: new Map() };
    t.equal(startAll(pool).size, 5);
    t.equal(nextStart(pool)?.vm, "db");
  },
);
