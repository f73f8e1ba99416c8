/** The guide's example of a protected service. suites/long/services has the other cases. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { docker, skipWithoutDocker as skip } from "../../support/docker.ts";
import {
  copyOfGuestbook,
  eventually,
  guestbookClient,
  lostOf,
  signThrough,
  withProtected,
} from "../../support/protected-stack.ts";

t.setTimeout(600_000);

/** Stands in for the default of Engine 29, in the container that measures it. */
const ENGINE_LIMIT =
  "services: { faultline-member-db: { ulimits: { nofile: { soft: 1024, hard: 4096 } } } }";

await t.test("the guest book survives the kill of a host", { skip, timeout: 600_000 }, (t) => {
  const folder = copyOfGuestbook(t);
  return withProtected(t, folder, async (stack) => {
    t.notMatch(readFileSync(join(folder, "faultline.yml"), "utf8"), "open-sesame");
    writeFileSync(join(folder, "engine.yml"), ENGINE_LIMIT);
    stack.env["COMPOSE_FILE"] += ":engine.yml";
    stack.env["FAULTLINE_DISTANCE"] = "150mi";
    await stack.up();
    const active = await stack.redundant();
    t.match(await stack.faultline("status"), /distance +150 mi between the sites, 3.5\d* ms/);
    const containers = (await stack.compose("ps -aq")).split("\n");
    const mounts = await docker(
      "inspect",
      "-f",
      "{{range .Mounts}} {{.Name}}{{end}}",
      ...containers,
    );
    t.notMatch(mounts, /\b[\da-f]{64}\b/, "`down` would leave no anonymous volume");
    const print = 'while read -r line; do echo "$line"; done </proc/1/limits';
    const limits = await stack.inMember(active, "db", print);
    t.match(limits, /open files +1024 +4096/, "the member has the engine's limit of open files");
    const pool = await guestbookClient(stack);
    await t.rejects(pool.query("SELECT 'open-sesame, shown'::int"), /open-sesame/);
    const log = await eventually(async () =>
      /.*, shown.*/s.exec(await stack.compose(`logs host-${active}`)),
    );
    t.match(log[0], "[secret], shown", "the host's log hides the password that the guest printed");
    t.notMatch(log[0], "open-sesame");
    const rows = await signThrough(pool, () => stack.compose(`kill host-${active}`));
    t.equal(await lostOf(pool, rows), 0, `none of ${rows.length} rows is lost`);
    const entries = `http://127.0.0.1:${await stack.port("app", 8_080)}/entries`;
    const sign = () => fetch(entries, { method: "POST", body: '{"name": "Ada"}' });
    t.ok(await eventually(async () => (await sign()).ok), "app writes again");
    await t.rejects((await guestbookClient(stack, "wrong")).query("SELECT"), { code: "28P01" });

    const file = join(folder, "compose.yml");
    writeFileSync(file, readFileSync(file, "utf8").replace("- data:", "- /more\n      - data:"));
    await t.rejects(
      stack.compose("run --rm -T faultline-yml-is-current"),
      /no longer matches the service db. Changed: volumes/,
    );
  });
});
