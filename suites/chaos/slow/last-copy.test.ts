/** The pair keeps its last good copy, in the simulator. e2e/local has the same on real hosts. */
import t from "tap";
import { HUNG_AFTER_MS } from "../../support/hung.ts";
import { LAST_COPY_CASES, type LastCopyCase, runCase, TORN_WRITE } from "../last-copy-cases.ts";

t.setTimeout(HUNG_AFTER_MS);

const REPAIRED: LastCopyCase = {
  title: "a running source takes its corrupt block from the target before the resync begins",
  steps: [
    { atMs: "1s", fault: "restart-host", on: "b", forMs: "3s" },
    { atMs: "2s", fault: "rot-disk", on: "a", place: 100, forMs: 15, restart: false },
  ],
  fields: {
    topology: { preferred: "a", policy: { scrubKBps: 40_000 } },
    converge: "duplex",
    checks: undefined,
  },
  check(t, { problems, events }) {
    t.same(problems, []);
    const steps = events.filter(({ what }) => what === "repaired" || what === "resync");
    t.match(steps.slice(0, 2), [{ what: "repaired" }, { what: "resync", state: "started" }]);
  },
};

for (const one of [...LAST_COPY_CASES, REPAIRED])
  await t.test(one.title, (t) => runCase(t, one, "sim"));

await t.test(TORN_WRITE.title, async (t) => {
  let sealed: number = 0;
  const check: LastCopyCase["check"] = (t, outcome) => {
    TORN_WRITE.check(t, outcome);
    sealed += outcome.events.filter(({ detail }) => /accepted as torn/.test(String(detail))).length;
  };
  for (let seed: number = 1; seed <= 6; seed += 1)
    await runCase(t, { ...TORN_WRITE, check }, "sim", seed);
  t.ok(sealed > 0, "a write was torn");
});
