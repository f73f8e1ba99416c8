/** The console of an adapter's system, in Chromium. */
import t from "tap";
import { NEEDS_BROWSER } from "../../support/browser.ts";
import { becomes, button, card, confirm, openConsole, shows } from "../../support/console.ts";
import { needs } from "../../support/servers.ts";

t.setTimeout(180_000);
const etcd = needs("etcd");

await t.test(
  "etcd's members, sites and links",
  { ...etcd, ...NEEDS_BROWSER, skip: etcd.skip || NEEDS_BROWSER.skip },
  async (t) => {
    const { page, problems } = await openConsole(t, "--system etcd");
    t.ok(await card(page, /nodes running3 of 3etcd; primary: [abc]/));
    t.ok(await card(page, /write latency[\d.]+ ms/));
    t.ok(await shows(page, "Third site", /127\.[\d.]+:\d+/));

    await page.getByLabel("Distance").press("End");
    t.ok(await card(page, /round trip(4[7-9]|[5-9]\d)\./), "the slider lengthens the links");
    await page.getByLabel("Distance").press("Home");

    await confirm(page, "Kill a");
    t.ok(await card(page, /nodes running2 of 3etcd; primary: [bc]/));
    t.ok(await shows(page, "b>a/peer", "end down"));
    await button(page, "Start a").click();
    t.ok(await becomes(page, "healthy"));
    await confirm(page, "Isolate site b");
    t.ok(await shows(page, "a>b/peer", "cut"));
    await button(page, "Heal all faults").click();
    t.ok(await becomes(page, "healthy"));

    await page.setViewportSize({ width: 390, height: 800 });
    t.equal(await page.evaluate("document.documentElement.scrollWidth"), 390, "it fits a phone");
    t.strictSame(problems, []);
  },
);
