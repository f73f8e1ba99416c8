/**
 * A failover of real processes takes at most five times as long as a simulated one, plus 100 ms,
 * unless the machine is starved of CPU. The test runner runs no other file at the same time.
 */
import t from "tap";
import { firstOrAll, fullSizeTest } from "../../support/size.ts";
import { compare, measure } from "../../tools/bench/recovery.ts";
import { FAULTS } from "../../tools/bench/repeated-failures.ts";

t.setTimeout(900_000);

/** The median of three ignores one stall of the machine. A round takes 7 s. */
const SERIES = { rounds: 3, faults: FAULTS };
const NAMES = { "restart-host": "crash", "pause-host": "hang" };

for (const level of firstOrAll([2, 3] as const)) {
  await t.test(`Level ${level} recovers from a crash and a hang in time`, async (t) => {
    const simulated = await measure({ bed: "sim", level }, SERIES);
    const real = await measure({ bed: "local", level }, SERIES);
    t.equal(real.recovery.length, SERIES.rounds * FAULTS.length, "every fault was measured");
    t.equal(real.lost, 0, "no write was lost");
    for (const fault of FAULTS) {
      const { outcome, figures } = compare(fault, real, simulated);
      t.comment(`local level${level}/${NAMES[fault]}: ${figures}`);
      const skip = outcome === "starved" && "the machine was starved";
      t.equal(outcome, "within", `${NAMES[fault]}: ${figures}`, { skip });
    }
  });
}

await fullSizeTest(
  "control: hosts that notice a hang ten times later are over the limit",
  async (t) => {
    const series = { rounds: 1, faults: ["pause-host"] } as const;
    const simulated = await measure({ bed: "sim" }, series);
    const slow = await measure({ bed: "local", failureTimeout: "2s" }, series);
    const { outcome, figures } = compare("pause-host", { ...slow, starved: null }, simulated);
    t.comment(`local control/slow-hang: ${figures}`);
    t.equal(outcome, "over", figures);
    const excused = compare("pause-host", { ...slow, starved: "no CPU time" }, simulated);
    t.match(excused, { outcome: "starved", figures: /limit \d+ ms; not judged: no CPU time/ });
    t.throws(() => compare("restart-host", slow, simulated), /no downtime was measured/);
  },
);
