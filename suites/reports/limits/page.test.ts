/** The page of a sweep in Chromium. */
import { join } from "node:path";
import t from "tap";
import { commandHere } from "../../chaos/cli/here.ts";
import { launchBrowser, NEEDS_BROWSER, openFile } from "../../support/browser.ts";

await t.test("the page shows answer and chart, and fits the screen", NEEDS_BROWSER, async (t) => {
  const dir = t.testdir({});
  await commandHere(dir, ..."limits --bed sim --level 2 --miles 0,600 --samples 100".split(" "));
  const browser = await launchBrowser();
  t.teardown(() => browser.close());
  for (const [width, colorScheme] of [
    [1_280, "light"],
    [390, "dark"],
  ] as const) {
    const file = join(dir, ".faultline/limits/latest/report.html");
    const { page, problems } = await openFile(browser, file, {
      viewport: { width, height: 800 },
      colorScheme,
    });
    t.match(await page.innerText("main"), /Level 2 reaches \d+ miles/);
    t.equal(await page.locator("figure svg:visible").count(), 1);
    t.equal(await page.evaluate("document.documentElement.scrollWidth"), width);
    t.same(problems, []);
  }
});
