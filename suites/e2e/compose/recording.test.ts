/** `init` turns the guest book's recording into a folder, on a throwaway copy of its stack. */
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGuestbook } from "../../support/protected-stack.ts";
import { inProject } from "../../support/stacks.ts";

const options = { skip, timeout: 300_000 };
t.setTimeout(options.timeout);

await t.test("the guest book's recording becomes a proven file", options, async (t) => {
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
});
