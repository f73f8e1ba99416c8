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
  t.match(
    out.replaceAll(/\s+/g, " "),
    /Level 2 had [1-9]\d* failed requests?, [1-9]\d* reset connections?,? and [1-9]\d* lost writes\. Level 3 had \d+ failed requests?, 0 reset connections,? and 0 lost writes/,
  );
  t.match(out, /pass +failed +reset +lost +downtime.*\n.*\n2 [^*\n]+\n3 .*\d\*/);
  t.notMatch(allText(join(cwd, ".faultline")), /open-sesame/);
});
