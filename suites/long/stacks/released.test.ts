/**
 * Backward compatibility: a request file (`.http`) and a `--baseline` summary from release 86958241
 * still work on a real Docker engine.
 */
import { join } from "node:path";
import t from "tap";
import { readIntactSummary } from "../../../chaos/uses/ci/summary-file.ts";
import { unpacked } from "../../compat/fixtures.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { checksOf, inProject, latestVerdict } from "../../support/stacks.ts";

/** The flags that the baseline was recorded with. */
const FLAGS =
  "--system ./compose.yml --workload ./requests.http --rate 5 --seed 1 --option stableMs=1s";

await t.test("restart/db runs and is compared", { skip, timeout: 600_000 }, async (t) => {
  const dir = t.testdir(unpacked("86958241/shop"));
  const { out, err } = await inProject(dir, `run restart/db ${FLAGS} --baseline baseline.json`);
  t.match(checksOf(latestVerdict(dir)), { durability: /^pass/, duplicates: /^pass/ }, out + err);
  // Whether it is slower than the baseline depends on the machine.
  t.match(readIntactSummary(join(dir, ".faultline/summary.json")).baseline, {
    commit: /^86958241/,
    compared: ["restart/db"],
  });
});
