/** Repeated failovers find a bug with a narrow window, and pass a correct application. */
import { cpSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGuestbook } from "../../support/protected-stack.ts";
import { checksOf, inProject, latestVerdict } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(2 * options.timeout);

const RUN = "run level2/kill-active --guest ./compose.yml --workload ./requests.http";

await t.test("an aimed crash finds two commits behind a slow hash", options, async (t) => {
  const cwd = t.testdir();
  cpSync(join(packageRoot(), "suites/e2e/compose/files/hash"), cwd, { recursive: true });
  const line = `${RUN} --failovers 4 --workload-option drainMs=1s`;
  const { status, out, err } = await inProject(cwd, line);
  const verdict = latestVerdict(cwd);
  t.equal(status, 1, "exit status", { out, err });
  t.match(checksOf(verdict), { atomicity: /^fail: .*read-password/, durability: /^pass/ });
  const files = ["logins.db-wal in the volume data"];
  const aimed = verdict.failovers?.each[1];
  t.has(aimed, { aim: { flush: 1, flushes: 2, isAlone: true, files } });
  // A write that timed out behind this outage is listed here too, if the next crash cuts it.
  t.ok((aimed?.writes["half-done"] ?? 0) >= 1, "the aimed crash leaves its write half done");
  t.match(err, /failover 1 of 4: kill-host.*failover 4 of 4: kill-host/s);
});

await t.test("with one transaction, it passes and says what that is worth", options, async (t) => {
  const cwd = copyOfGuestbook(t, "requests.http");
  const { status, out, err } = await inProject(cwd, `${RUN} --failovers 2`);
  t.equal(status, 0, "exit status", { out, err });
  const verdict = latestVerdict(cwd);
  t.match(checksOf(verdict), {
    durability: /^pass: ([\d,]+) of \1 .* none missing from cards and entries$/,
    atomicity: /^pass: .* none half done in "cards", "entries"/,
  });
  t.match(verdict.coverage, {
    write: [{ request: "POST http://app:8080/entries", at: "requests.http:2" }],
    reads: [{ tables: ["cards", "entries"].map((name) => ({ name, isById: true })) }],
  });
  t.match(out.replaceAll(/\s+/g, " "), /aimed 1 failover .* in 95 % of random failovers/);
});
