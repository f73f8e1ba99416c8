/** `init` turns the guest book's recording into a folder, and a run of that finds its bug. */
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGuestbook, edit } from "../../support/protected-stack.ts";
import { inProject } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(options.timeout);

await t.test("the guest book's recording becomes a file that finds its bug", options, async (t) => {
  const cwd = copyOfGuestbook(t);
  // The workflow goes to the root of the nearest repository.
  mkdirSync(join(cwd, ".git"));
  const line = "init --guest ./compose.yml --workload ./session.har";
  const { status, out, err } = await inProject(cwd, line);
  t.equal(status, 0, "exit status", { out, err });
  t.same(readdirSync(join(cwd, "requests")), ["create-entry.http", "setup.http"]);
  t.match(
    readFileSync(join(cwd, "requests/create-entry.http"), "utf8"),
    /POST \{\{host\}\}\/entries\n.*\{"name": "Ada\{\{id\}\}"\}\n\n### read_db\nCOUNT db\n$/s,
  );
  t.match(out, /has 1 of 1 kind of write.*faultline run .* --workload \.\/requests\n$/s);
  edit(cwd, "compose.yml", `\${TRANSACTION:-on}`, '"off"');
  const flags = "--workload ./requests --failovers 4 --workload-option drainMs=1s";
  const run = await inProject(cwd, `run level2/kill-active --guest ./compose.yml ${flags}`);
  const text = run.out.replaceAll(/\s+/g, " ");
  t.equal(run.status, 1, "exit status", { err: run.err });
  t.match(text, /is half done: it is in "entries" but not in "cards"/);
  t.match(text, "2 of 2 tables of db");
});
