/** What each command does with the `COUNT` and `EXEC` of a request file, before anything starts. */
import { join } from "node:path";
import t from "tap";
import { findComposeProgram } from "../../../harness/docker/file/config.ts";
import { realClock } from "../../../harness/workload/real-clock.ts";
import { traitsOf } from "../../../harness/workload/traits.ts";
import { endpointOf } from "../../harness/workload/bench.ts";
import { Shop } from "../../harness/workload/requests/shop.ts";
import { inProject } from "../../support/stacks.ts";

const skip = await findComposeProgram(process.env).then(
  () => false,
  (error: unknown) => {
    if (process.env["FAULTLINE_REQUIRE_TOOLS"] === "1") throw error;
    return "needs Docker Compose";
  },
);
const WRITE = "### write\nPOST http://cluster/orders\n\n{{id}}\n";
const FILES = {
  "compose.yml": "services: { db: { image: 'postgres:18' }, app: { image: 'node:24-slim' } }",
  "count.http": `${WRITE}### read-db\nCOUNT db\n### read-file\nEXEC app\ncat {{id}}`,
  "typo.http": "### write\nPOST http://app/\n### read\nCOUNT bd",
  "exec.http": `### setup\nEXEC app\ntrue\n${WRITE}`,
};

await t.test("an unknown service is refused with its line", { skip }, async (t) => {
  t.match(await inProject(t.testdir(FILES), "run --system compose.yml --workload typo.http"), {
    status: 4,
    err: /typo\.http:4: there is no service "bd": use app, db/,
  });
});

await t.test("so are commands without services, and in a live cluster's setup", async (t) => {
  const cwd = t.testdir(FILES);
  t.match(await inProject(cwd, "run level2/kill-active --bed local --workload count.http"), {
    status: 4,
    err: /count\.http:6: COUNT and EXEC need the services of a compose file/,
  });
  t.match(await inProject(cwd, "up --guest redis --workload exec.http"), {
    status: 4,
    err: /exec\.http:2: a live cluster cannot run an EXEC in the setup/,
  });
});

await t.test("a load that skips commands sends only the write, and names them", async (t) => {
  const { requests } = traitsOf(join(t.testdir(FILES), "count.http"));
  t.same(requests?.notesOnSkipping("limits", false), [
    "count.http:6: limits skips read-db and read-file, since it runs no COUNT or EXEC as a read",
  ]);
  t.same([requests?.hasRead(), requests?.hasRead({ skipsCommands: true })], [true, false]);
  const shop = new Shop();
  const target = endpointOf(await shop.listen(t));
  const clock = realClock(() => performance.now() * 1_000);
  const load = requests?.open({ clock, target, skipsCommands: true });
  await load?.prove(0).finally(() => load.close());
  t.equal(shop.orders.length, 1);
});
