/** A result names a cause from the guest's files, or from the services' logs. */
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { edit } from "../../support/protected-stack.ts";
import { inProject } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(3 * options.timeout);

const RUN = "run ./any-time.yaml --guest ./compose.yml#notes --workload ./requests.http";

function project(t: Test): string {
  const cwd = t.testdir();
  cpSync(join(packageRoot(), "suites/e2e/compose/files/causes"), cwd, { recursive: true });
  mkdirSync(join(cwd, "data"));
  return cwd;
}

async function run(cwd: string, flags: string): Promise<string> {
  const { status, out, err } = await inProject(cwd, `${RUN} ${flags}`);
  return `${status}: ${out} ${err}`.replaceAll(/\s+/g, " ");
}

await t.test("SQLite's default mode loses a commit in a bound folder", options, async (t) => {
  const result = await run(project(t), "--workload-option drainMs=1s --rate 2 --failovers 3");
  t.match(result, /^1: .*lacked the deletion of notes\.db-journal\. .*synchronous=EXTRA/);
  t.notMatch(result, "outside every volume");
});

await t.test("a dropped job is quoted, and a store without a volume named", options, async (t) => {
  const cwd = project(t);
  edit(cwd, "compose.yml", "/data/notes.db", "/notes.db");
  edit(cwd, "server.mjs", "create table", "pragma synchronous=extra; create table");
  edit(cwd, "requests.http", "POST http://notes", "POST http://front");
  const result = await run(cwd, "--workload-option drainMs=2s --rate 5");
  t.match(result, /^1: .*front acknowledged the write, and never crashed.* logged "job failed: /);
  t.match(result, "notes flushed /notes.db, which is outside every volume");
});

await t.test("a 5xx to the setup quotes the logs in and beside the guest", options, async (t) => {
  const cwd = project(t);
  const requests =
    "### setup\nPOST http://front:8080/login\n\n### write\nPOST http://front:8080/\n";
  writeFileSync(join(cwd, "requests.http"), requests);
  const result = await run(cwd, "--option startMs=5s");
  t.match(result, /^3: .*the setup failed before any fault.* < Try later/);
  t.match(result, "Error: the cache refused the connection");
  t.match(result, "Error: notes replied with 500");
});
