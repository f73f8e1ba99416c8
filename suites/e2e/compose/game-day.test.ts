/** A short game day on the guest book in Compose, with its console and its report in Chromium. */
import t, { type Test } from "tap";
import { launchBrowser, NEEDS_BROWSER } from "../../support/browser.ts";
import { becomes, card, confirm, shows } from "../../support/console.ts";
import { skipWithoutDocker } from "../../support/docker.ts";
import { GameDay } from "../../support/game-day.ts";

const skip = skipWithoutDocker || NEEDS_BROWSER.skip;
const RESTART = "restart by docker compose up";

t.setTimeout(600_000);

await t.test("a game day has one record", { skip, timeout: 600_000 }, (t) =>
  GameDay.run(t, { flags: "--guest ./compose.yml#db" }, (day) => play(t, day)),
);

async function play(t: Test, day: GameDay): Promise<void> {
  const { stack } = day;
  const browser = await launchBrowser();
  t.teardown(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(90_000);
  const origin = `http://127.0.0.1:${await stack.port("controller", 6_390)}`;
  await page.goto(`${origin}/#${(await stack.faultline("console")).split("#")[1]}`);
  t.ok(await card(page, /^applicationserving/));
  await confirm(page, "Kill host a");
  t.ok(await shows(page, "vm1", "on host b"));
  t.has(await day.checked("kill-host of a"), { writes: { lost: 0, halfDone: 0 } });
  t.comment(await stack.faultline("status"));
  // A busy machine may add an incident before the reads are tested, which stays unchecked.
  t.ok(await card(page, /^lost writes(0in|none found)/));
  t.ok(await card(page, /^last downtime.*after kill-host of a/));
  t.same(await day.lostBySql(), []);
  t.match(await (await fetch(`${origin}/metrics`)).text(), 'faultline_lost_writes{vm="vm1"} 0');
  await stack.faultline("heal");
  await becomes(page, "healthy");
  await page.goto("about:blank");

  stack.env["FAULTLINE_DISTANCE"] = "150mi";
  await stack.up();
  stack.env["FAULTLINE_DISTANCE"] = "";
  await stack.up();
  t.has(await day.status(), { distance: { miles: 150 } }, "a plain `up` keeps the distance");
  await stack.compose("down");
  await stack.up();
  const causes = (await day.status()).incidents?.flatMap((incident) => incident.causes);
  t.equal(causes?.filter((cause) => cause === RESTART).length, 1, "only the new distance restarts");
  t.comment(await stack.faultline("status"));
  await stack.faultline("report");
  await page.setContent(await stack.compose("exec -T controller cat .faultline/report.html"));
  const summary = await page.getByLabel("Summary").innerText();
  t.match(summary, /kill-host of a\s+0 mi\s+[\w ,]+ ms\s+0\s+0\s/);
  t.match(summary, /docker compose up\s+150 mi\s+at least [\d,]+ ms\s+not checked/);
  t.match(summary, /All incidents\s+at least [\d,]+ ms\s+none found/);
}
