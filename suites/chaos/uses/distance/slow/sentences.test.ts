/** Asks `faultline limits` again, just inside the reach and the budget that it has printed. */

import t from "tap";
import { fullSizeTest, sized } from "../../../../support/size.ts";
import { ask, askAsGiven } from "./support.ts";

const QUESTIONS = [
  "--failure-timeout 200ms --samples 30 --objective writep50<50ms",
  "--samples 30 --objective writep50<2s",
  "--rate 100 --objective writep90<30ms",
  "--jitter 1ms --loss 0.5% --failure-timeout 2s --objective writep90<20ms",
];

for (const question of QUESTIONS.slice(0, sized({ small: 1, full: QUESTIONS.length }))) {
  await t.test(`the reach and the budget get a yes: ${question}`, async (t) => {
    const dir = t.testdir({});
    const [reason = ""] = (await ask(dir, `--distance 150mi ${question}`)).reasons;
    const inside = (form: RegExp): string => (0.999 * Number(form.exec(reason)?.[1])).toFixed(2);
    for (const again of [
      `--distance ${inside(/holds up to (?:about|at least) (\d+) miles/)}mi`,
      `--distance 150mi --flush 1ms --base-latency ${inside(/takes under ([\d.]+) ms/)}ms`,
    ]) {
      const { curve, reasons } = await ask(dir, `${again} --points 2 ${question}`);
      t.equal(curve?.decision?.answer, "yes", again, { reasons });
    }
  });
}

// A stated time then counts as flushes, behind which commits queue.
for (const question of QUESTIONS) {
  await fullSizeTest(`the budget for unknown disks gets a yes: ${question}`, {}, async (t) => {
    const dir = t.testdir({});
    const flags = `--distance 150mi --points 2 ${question}`;
    const budgetMs = (await askAsGiven(dir, flags)).curve?.cost?.budgetMs ?? NaN;
    const again = `${flags} --base-latency ${(0.999 * budgetMs).toFixed(2)}ms`;
    const { curve, reasons } = await askAsGiven(dir, again);
    t.equal(curve?.decision?.answer, "yes", again, { reasons });
  });
}
