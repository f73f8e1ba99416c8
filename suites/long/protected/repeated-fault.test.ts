/** The read-back repeats a fault to explain a surplus, and the run's result does not count it. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { isolatedCounter, writeCounter } from "../../support/counter-guest.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { needsMount } from "../../support/native.ts";
import { copyOfGuestbook, edit } from "../../support/protected-stack.ts";
import { checksOf, inProject, latestVerdict } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(3 * options.timeout);

/** Each start adds rows to a table that the writes fill too. */
const START = `await pool.query("INSERT INTO cards (name) SELECT 'start' FROM generate_series(1, 50)");
createServer(`;
const REQUESTS = `### write
POST http://app:8080/entries

{"name": "guest-{{id}}"}

### read-tables
COUNT db
`;

async function repeatsFault(t: Test, cwd: string, target: string, verdict: string): Promise<void> {
  const flags = "--workload ./requests.http --workload-option drainMs=3s --rate 10";
  const { out, err } = await inProject(cwd, `run ${target} ${flags}`);
  t.comment(err + out);
  t.equal(latestVerdict(cwd).verdict, verdict);
  t.match(checksOf(latestVerdict(cwd))["duplicates"], new RegExp(`^${verdict}`));
  t.equal(latestVerdict(cwd).recovery.length, 1, "one failover counts");
  const events = readFileSync(join(cwd, ".faultline/runs/latest/events.ndjson"), "utf8");
  const [, after] = events.split('"fault-repeated"');
  t.match(after, '"teardown"', "the fault was repeated");
  t.notMatch(after, /"what":"(fault|exit|vm)"/, "and is not in the record");
  const checked = await inProject(cwd, "check .faultline/runs/latest --json");
  t.match(JSON.parse(checked.out), { verdict, stored: { isSame: true } });
}

for (const target of [
  "level2/kill-active --guest ./compose.yml",
  "any/restart-primary --system ./compose.yml --option primary=app",
]) {
  await t.test(target, { ...options }, async (t) => {
    const cwd = copyOfGuestbook(t);
    edit(cwd, "app.mjs", "createServer(", START);
    writeFileSync(join(cwd, "requests.http"), REQUESTS);
    await repeatsFault(t, cwd, target, "pass");
  });
}

await t.test("a native guest", { ...needsMount(), timeout: options.timeout }, async (t) => {
  const cwd = t.testdir();
  writeCounter(cwd);
  const total = 'fs.readFileSync(FILE, "utf8").split("\\n").length';
  edit(
    cwd,
    "server.mjs",
    "  const id =",
    `if (url === "/total") return response.end(JSON.stringify({ hits: ${total} }));\nconst id =`,
  );
  edit(
    cwd,
    "server.mjs",
    "http.createServer",
    'fs.writeSync(log, "\\nstart".repeat(50));\nfs.fsyncSync(log);\nhttp.createServer',
  );
  writeFileSync(join(cwd, "guest.mjs"), isolatedCounter());
  const write = "### write\nPOST http://cluster/hits/{{id}}\n";
  const read = "### read\n# @total $.hits\nGET http://cluster/total\n";
  writeFileSync(join(cwd, "requests.http"), `${write}\n${read}`);
  // Unlike a table, a number that the user has stated must not move with a start.
  await repeatsFault(t, cwd, "level2/kill-active --guest ./guest.mjs", "fail");
});
