/** One application at Levels 2 and 3. suites/long/protected has the live clusters and other levels. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGuestbook } from "../../support/protected-stack.ts";
import { allText, inProject } from "../../support/stacks.ts";

const options = { skip, timeout: 900_000 };
t.setTimeout(options.timeout);

await t.test("without fsync, only Level 3 keeps every write and connection", options, async (t) => {
  const cwd = copyOfGuestbook(t);
  writeFileSync(join(cwd, ".env"), "FSYNC=off\n");
  const { status, out, err } = await inProject(
    cwd,
    "run level2/kill-active --guest ./compose.yml#db --workload ./requests.http --workload-option drainMs=2s --vary level=2,3 --runs 1",
  );
  t.comment(out);
  t.equal(status, 1, "exit status", { err });
  const { runs } = JSON.parse(readFileSync(join(cwd, ".faultline/summary.json"), "utf8")) as {
    runs: { verdict: VerdictDocument }[];
  };
  const [mirrored, checkpointed] = [2, 3].map(
    (level) => runs.find(({ verdict }) => verdict.level === level)?.verdict,
  );
  t.equal(mirrored?.verdict, "fail");
  t.equal(checkpointed?.verdict, "pass");
  t.strictSame(checkpointed?.system?.guest, { isEmulated: true, resetConnections: 0 });
  const { pairMs = 0, measuredMs = 0 } = checkpointed?.recovery[0] ?? {};
  t.ok(pairMs > 0 && pairMs <= Number(measuredMs), "the pair has its share of the downtime");
  t.match(
    out.replaceAll(/\s+/g, " "),
    /Level 2 had [1-9]\d* lost writes, [1-9]\d* failed requests?,.* and [1-9]\d* reset connections?; the pair was down for [\d,]+ ms\. Level 3 had 0 lost writes, 0 failed requests,.* and 0 reset connections; the pair/,
  );
  t.match(out, /pass +lost +failed .*reset +pair.*\n.*\n2 [^*\n]+\n3 .*/);
  t.notMatch(allText(join(cwd, ".faultline")), /open-sesame/);
});
