/** `run` with a protected service and a request file. suites/long/protected has the other cases. */
import { appendFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { copyOfGuestbook, edit } from "../../support/protected-stack.ts";
import { fullSizeTest } from "../../support/size.ts";
import { allText, inProject, latestVerdict, leftOf, projectIn } from "../../support/stacks.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(options.timeout);

/** An outage gets a 401 that quotes the password, and the first success after it comes 2 s late. */
const CARELESS = `let downAt = 0;
let backAt = 0;
async function careless(request) {
  const reply = await handle(request).catch(() => null);
  if (reply === null) downAt = Date.now();
  else if (backAt < downAt) backAt = Date.now();
  const isUp = reply !== null && Date.now() > backAt + 2000;
  return isUp ? reply : [401, { error: process.env.PGPASSWORD }];
}
createServer(`;

/** The first runs in the guest, before and after the failover, and the second outside it. */
const COMMANDS = `
### read-row
EXEC db
psql -U postgres -Atc "SELECT name FROM entries WHERE name = 'guest-{{id}}'"

### read-settings
# @expect body == "db"
EXEC app
echo "$PGHOST"
`;

await t.test("the figures are the application's, at its site", options, async (t) => {
  const cwd = copyOfGuestbook(t);
  edit(cwd, "app.mjs", "await handle(request)", "await careless(request)");
  edit(cwd, "app.mjs", "createServer(", CARELESS);
  edit(cwd, "requests.http", "http://app:8080", "http://localhost:8080");
  edit(cwd, "requests.http", '{"name": "guest-{{id}}"}', "<@ ./entry.json");
  writeFileSync(join(cwd, "entry.json"), '{"name": "guest-{{id}}", "by": "{{$dotenv GUEST}}"}');
  appendFileSync(join(cwd, "requests.http"), COMMANDS);
  writeFileSync(join(cwd, ".env"), "GUEST=incognito\n");
  const line = "run level2/kill-active --guest ./compose.yml#db --workload ./requests.http";
  const { status, out, err } = await inProject(cwd, `${line} --site b=app --rate 10`);
  const { recovery, lost, system } = latestVerdict(cwd);
  const { measuredMs = 0, applicationWaitMs = 0, replies = [] } = recovery[0] ?? {};
  t.equal(status, 0, "exit status", { out, err });
  t.strictSame(lost, { acknowledged: 0, oldestMs: null });
  t.ok(Number(applicationWaitMs) >= 2_000, `the application added ${applicationWaitMs} ms`);
  t.ok(Number(measuredMs) > Number(applicationWaitMs), "the downtime includes the takeover");
  t.match(
    replies.filter(({ isMisleading }) => isMisleading),
    [{ status: "401" }],
  );
  t.match(out.replaceAll(/\s+/g, " "), /downtime .* lost writes 0 .*replied with 401/);
  t.match(system?.notes?.join(), "(app) ran at site b");
  t.notMatch(out, /ran at site|had to survive|linearizability/, "only with --verbose");
  t.match(out, /checked lost[\w\s,-]*duplicates/, "its reads by id show a second copy");
  t.notMatch(allText(join(cwd, ".faultline")), /open-sesame|incognito/);
  t.same(await leftOf(projectIn(err)), []);
});

await fullSizeTest("a host's container that exits is quoted", options, async (t) => {
  const cwd = copyOfGuestbook(t);
  edit(cwd, "compose.yml", "image: postgres:18", "image: postgres:18\n    user: stranger");
  const line = "run level2/kill-active --guest ./compose.yml#db";
  const { status, out, err } = await inProject(cwd, line);
  t.equal(status, 3, "exit status", { out, err });
  t.match(
    out.replaceAll(/\s+/g, " "),
    /container host-. exited with status 1 Its log ends: db cannot start: .*stranger/,
  );
  t.notMatch(err, "building Faultline's own image", "the last run has built it");
});
