/**
 * Tests `examine`, which compares a replicated server's copies at the end of a run. It reports two
 * checks: `divergence` (the copies conflict) and `catch-up` (one is still behind). The nodes are
 * fakes, and the clock is virtual.
 */
import t from "tap";
import type { Operation } from "../../../../harness/check/shared/operations.ts";
import { type Examined, examine } from "../../../../harness/servers/external/examine.ts";

const KEYS = 100;

/** Key `p<n>` is written at n seconds. */
const WRITES = Array.from({ length: KEYS }, (_, index): Operation => {
  const invokedAt = index * 1_000_000;
  const end = { kind: "ok", at: invokedAt + 5_000, value: null } as const;
  const common = { op: index, process: 1, expected: null, role: "probe", site: null } as const;
  return { ...common, f: "write", key: `p${index}`, value: `v${index}`, invokedAt, end };
});

type HasKey = (index: number) => boolean;
const complete: HasKey = () => true;
const behind: HasKey = (index) => index < 90;
const diverged: HasKey = (index) => index !== 50;

/** Examines primary a and standby b. Returns each check's verdict, or `skipped`. */
async function verdictsOf(standby: HasKey, copies: "equal" | "consistent", isStandbyReady = true) {
  const verdicts: Record<string, unknown> = {};
  let now = 0;
  const valueOn = (node: string, key: string): string | null =>
    node === "a" || standby(Number(key.slice(1))) ? `v${key.slice(1)}` : null;
  const system = {
    bed: {
      now: () => now,
      async until(at: number) {
        now = at;
      },
      waitFor: async () => true,
      alive: () => true,
      isPaused: () => false,
      throwIfBroken() {},
      report(_what: string, audit: { name: string; verdict: string; isSkipped?: boolean }) {
        verdicts[audit.name] = audit.isSkipped === true ? "skipped" : audit.verdict;
      },
    },
    watch: {
      roles: { primary: "a", of: () => "waiting" },
      dataNodes: () => ["a", "b"],
      isReady: (node: string) => node === "a" || isStandbyReady,
      open: (node: string) => ({
        readCopy: async (keys: readonly string[]) => keys.map((key) => valueOn(node, key)),
        close() {},
      }),
    },
    servers: { failoverMs: 1_000 },
    operations: async () => WRITES,
  };
  await examine({ copies, checkers: [], dirOf: String }, system as unknown as Examined);
  return verdicts;
}

await t.test("a diverged copy fails, whether or not the copies had to catch up", async (t) => {
  for (const copies of ["equal", "consistent"] as const)
    t.same(await verdictsOf(diverged, copies), { divergence: "fail", "catch-up": "pass" }, copies);
});

await t.test("a copy that is only behind fails only if it had to catch up", async (t) => {
  t.same(await verdictsOf(behind, "equal"), { divergence: "pass", "catch-up": "fail" });
  t.same(await verdictsOf(behind, "consistent"), { divergence: "pass", "catch-up": "skipped" });
});

await t.test("equal copies pass both checks, and neither is skipped", async (t) => {
  for (const copies of ["equal", "consistent"] as const)
    t.same(await verdictsOf(complete, copies), { divergence: "pass", "catch-up": "pass" }, copies);
});

await t.test("a standby that is not ready is not compared, so nothing passes", async (t) => {
  t.same(await verdictsOf(diverged, "equal", false), { divergence: "skipped" });
});
