/** Repeated failovers find the guest book's planted bug, and pass it without the bug. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGuestbook } from "../../support/protected-stack.ts";
import { checksOf, inProject, latestVerdict } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(2 * options.timeout);

const RUN = "run level2/kill-active --guest ./compose.yml --workload ./requests.http";

await t.test("an entry without its card fails the run", options, async (t) => {
  const cwd = copyOfGuestbook(t);
  writeFileSync(join(cwd, ".env"), "TRANSACTION=off\n");
  const line = `${RUN} --failovers 4 --workload-option drainMs=1s`;
  const { status, out, err } = await inProject(cwd, line);
  const verdict = latestVerdict(cwd);
  t.equal(status, 1, "exit status", { out, err });
  t.match(checksOf(verdict), { atomicity: /^fail: .*read-card/, durability: /^pass/ });
  t.ok(verdict.failovers?.each.some(({ writes }) => writes["half-done"]));
  t.match(err, /failover 1 of 4: kill-host.*failover 4 of 4: kill-host/s);
});

await t.test("with one transaction, it passes and says what that is worth", options, async (t) => {
  const cwd = copyOfGuestbook(t);
  const { status, out, err } = await inProject(cwd, `${RUN} --failovers 2`);
  t.equal(status, 0, "exit status", { out, err });
  t.match(checksOf(latestVerdict(cwd)), { atomicity: /^pass/ });
  t.match(out.replaceAll(/\s+/g, " "), /interrupted \d+ writes in 2 failovers .* under 77\.7 %/);
});
