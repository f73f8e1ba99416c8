/** The fault and checker of docs/guides/extending.md, against etcd from outside the checkout. */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { BIN, needs, nodeIn, problemsOf, runIn, userProject } from "../../support/servers.ts";

const guide = readFileSync(join(packageRoot(), "docs/guides/extending.md"), "utf8");

/** The code block that follows the file's name in the guide. */
function example(file: string): string {
  const code = /```\w+\n(.*?)```/s.exec(guide.slice(guide.indexOf(`as \`${file}\``)))?.[1];
  if (code === undefined) throw new Error(`the guide has no ${file}`);
  return code;
}

await t.test("the guide's fault stops etcd's writes, and is reported", needs("etcd"), async (t) => {
  const project = userProject(t);
  for (const file of ["etcd-quota.mjs", "no-election.mjs", "quota.yaml"]) {
    writeFileSync(join(project, file), example(file));
  }
  t.ok(example("etcd-quota.mjs").split("\n").length < 40);

  const run = await runIn(
    project,
    "quota.yaml --system ./etcd-quota.mjs --reporter html:quota.html",
  );
  // On a busy machine etcd may hold an election that the fault did not cause.
  const isBuiltIn = ({ name }: { readonly name: string }): boolean => name !== "no-election";
  t.same(problemsOf({ ...run, checks: run.checks.filter(isBuiltIn) }), []);
  t.match(run.checks.find((check) => !isBuiltIn(check))?.why, /^\d+ elections$/);
  t.ok((run.recovery[0]?.measuredMs ?? 0) > 500, "writes stop until the heal");
  const page = readFileSync(join(project, "quota.html"), "utf8");
  for (const text of ["no-space", "no-election", "space exceeded"]) t.ok(page.includes(text), text);

  rmSync(join(project, "etcd-quota.mjs"));
  const checked = await nodeIn(project, BIN, "check", ".faultline/runs/latest", "--json");
  const same = { checks: run.checks, stored: { isSame: true } };
  t.has(JSON.parse(checked), same, "check needs no user code");
});
