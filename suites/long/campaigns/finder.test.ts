/**
 * Random fault plans must find the bugs that were deliberately put into a test server, and must
 * pass on the same server without them. `shrink` must then reduce a failing plan to a few steps.
 */
import t from "tap";
import type { ShrunkRun } from "../../../chaos/experiments/shrink/shrink-run.ts";
import { faultline } from "../../support/command.ts";
import { needsMount } from "../../support/native.ts";
import { BUGS } from "../../support/planted/bugs.ts";
import { ADAPTER, search } from "../../support/planted/search.ts";

const options = { ...needsMount(), timeout: 1_800_000 };
t.setTimeout(3_600_000);

await t.test("the correct server passes, with every kind of fault", options, async (t) => {
  const { why, faults = {} } = await search(`--system ${ADAPTER} --time-limit 4m`, t.testdir());
  t.equal(why, "");
  const missed = Object.entries(faults).filter(([, it]) => /time|effect/.test(String(it)));
  t.strictSame(missed, []);
});

await t.test("two minutes find at least eight of the nine bugs", options, async (t) => {
  const [missed, folder] = [[] as string[], t.testdir()];
  for (const bug of Object.keys(BUGS)) {
    const { verdict, why } = await search(
      `--system ${ADAPTER} --option bug=${bug} --time-limit 2m`,
      folder,
    );
    t.comment(`${bug}: ${why}`);
    if (verdict !== "fail") missed.push(bug);
  }
  t.ok(missed.length <= 1, `missed: ${missed.join(", ")}`);
});

await t.test("shrink cuts a dense plan to a few steps", options, async (t) => {
  const folder = t.testdir();
  const flags = `--system ${ADAPTER} --option bug=no-fsync --seeds 1..1 --time-limit 2m`;
  const [failure] = (await search(flags, folder)).failures;
  const shrink = faultline(`shrink ${failure?.record} --system ${ADAPTER} --json`, folder);
  const { steps } = JSON.parse((await shrink.ended).stdout) as ShrunkRun;
  t.ok(steps.before >= 20 && steps.after <= 3, JSON.stringify(steps));
});
