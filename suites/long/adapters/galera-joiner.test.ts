/** A Galera node that loses the primary component during its join retries for ever. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { startCluster } from "../../../chaos/index.ts";
import { treeOf } from "../../../harness/servers/adapter/process-tree.ts";
import { waitFor } from "../../support/command.ts";
import { processesWith } from "../../support/native.ts";
import { needs, problemsOf, userProject } from "../../support/servers.ts";

const options = { ...needs("galera"), timeout: 400_000 };

const joinerScript = () =>
  processesWith("wsrep_sst_rsync\0", "joiner")
    .map(Number)
    .find((pid) => treeOf(process.pid).includes(pid));

await t.test("the cluster returns after a joiner has lost its donors", options, async (t) => {
  const cluster = await startCluster({ system: "galera", out: userProject(t) });
  t.teardown(() => cluster.close());
  await cluster.load("probe");
  const joiner = await cluster.inject({ fault: "restart-host", on: "c" });
  await cluster.run("6s");
  const [script] = await Promise.all([waitFor(joinerScript), joiner.heal()]);
  // The server requests its transfer once this script is ready.
  process.kill(script, "SIGSTOP");
  const donors = await cluster.inject({ fault: "restart-host", on: "a,b" });
  process.kill(script, "SIGCONT");
  await donors.heal();
  await cluster.waitFor("redundant", "2m");
  t.same(problemsOf(await cluster.finish()), []);
  t.match(readFileSync(join(cluster.folder, "c.stderr"), "utf8"), "operator: restart");
});
