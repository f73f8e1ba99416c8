/** The report pages in Chromium: layout, themes, search, navigation and escaping. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import t, { type Test } from "tap";
import { renderReport } from "../../reports/html/report.ts";
import { commandHere } from "../chaos/cli/here.ts";
import { RELEASED, storeStaleRead } from "../reports/sample-runs.ts";
import { launchBrowser, NEEDS_BROWSER, openFile } from "../support/browser.ts";

const MARKUP = `"'></title><u>&lt;`;
const SCREENS = [
  { width: 1_280, height: 720 },
  { width: 390, height: 844 },
];
const BACKGROUNDS = [
  ["light", "rgb(245, 246, 248)"],
  ["dark", "rgb(15, 19, 26)"],
] as const;

async function checkLayout(t: Test, page: Page, firstScreen: readonly string[]): Promise<void> {
  for (const screen of SCREENS) {
    await page.setViewportSize(screen);
    for (const [colorScheme, background] of BACKGROUNDS) {
      await page.emulateMedia({ colorScheme });
      t.equal(await page.evaluate("getComputedStyle(document.body).backgroundColor"), background);
      t.equal(
        await page.evaluate("document.documentElement.scrollWidth"),
        screen.width,
        "no sideways scroll",
      );
    }
    const cutOff =
      "[...document.querySelectorAll('.scroll')].filter((it) => it.scrollWidth > it.clientWidth).length";
    t.equal(await page.evaluate(cutOff), 0, `no column is cut off at ${screen.width} px`);
    for (const selector of firstScreen) {
      const box = await page.locator(selector).first().boundingBox();
      t.ok(
        box !== null && box.y + box.height <= screen.height,
        `${selector} is on the first screen at ${screen.width} px`,
      );
    }
  }
}

async function checkOneRun(t: Test, browser: Browser, path: string): Promise<void> {
  const { page, problems } = await openFile(browser, path, {
    permissions: ["clipboard-read", "clipboard-write"],
  });
  await checkLayout(t, page, ["h1", ".callout", ".cards", ".stages", ".command"]);
  const region = (name: string) => page.getByRole("region", { name, exact: true });
  t.equal(await region("Timeline").locator("svg:visible").count(), 3);
  const conflict = region("Conflicting operations").locator("tr", { hasText: "impossible result" });
  t.match(await conflict.innerText(), `read() → ${JSON.stringify(MARKUP)}`);
  t.ok(await page.getByTitle("block 67: undetected mismatch").first().isVisible());
  t.equal(await page.locator("u").count(), 0, "text from the record creates no element");

  t.match(await page.locator("header").innerText(), "\\u001b[31m\\u202e");
  const legend = await region("Timeline").locator(".legend").first().innerText();
  for (const word of await region("Timeline")
    .locator(".wide [aria-label=text] text")
    .allTextContents())
    t.ok(legend.includes(word) || word.includes(" of "), `the legend explains "${word}"`);

  const story = await region("Events").locator("tbody tr:visible").allInnerTexts();
  t.match(story[0], `Fault 1: ${MARKUP} of b.`);
  t.notMatch(story.join("\n"), /page |gen \d|D11/, "protocol detail is folded away");
  t.match(
    await page.evaluate("getComputedStyle(document.querySelector('.story .scroll')).background"),
    /local.*local.*scroll.*scroll/,
    "shadows show where the events go on",
  );
  await page.getByText("All recorded events").click();
  await page.getByRole("searchbox").fill("STANDALONE 3.57");
  const rows = region("Events").locator("details tbody tr:visible");
  // The browser lays out the list in a later frame, once it is near the screen.
  await rows.first().waitFor();
  const found = await rows.allTextContents();
  t.match(found, { length: 1, 0: /^\s*3\.571\s*host a.*standalone/s });
  await page.getByRole("button", { name: "Copy" }).click();
  await page.getByRole("button", { name: "Copied" }).waitFor();
  t.equal(await page.evaluate("navigator.clipboard.readText()"), MARKUP);
  t.same(problems, []);
}

async function checkManyRuns(t: Test, browser: Browser, path: string): Promise<void> {
  const { page, problems } = await openFile(browser, path);
  await checkLayout(t, page, ["h1", ".callout", ".conclusion", ".bars"]);
  await page.getByRole("link", { name: "1/2" }).click();
  await page.locator(".overview").waitFor({ state: "hidden" });
  t.equal(
    await page.locator("h1:visible").innerText(),
    "FAIL level2/kill-active",
    "a cell opens its worst run",
  );
  await page.getByRole("link", { name: "All runs" }).click();
  await page.locator(".overview").waitFor();
  t.equal(await page.locator("h1:visible").innerText(), "FAIL 3 runs");
  t.equal(await page.locator("u").count(), 0);
  t.same(problems, []);
}

await t.test("reports in Chromium", NEEDS_BROWSER, async (t) => {
  const folder = t.testdir();
  const failed = storeStaleRead(join(folder, "run"), MARKUP);
  const named = { record: "", verdict: { ...RELEASED.verdict, scenario: MARKUP, level: 3 } };
  const [one, many] = [join(folder, "one.html"), join(folder, "many.html")];
  writeFileSync(one, renderReport([{ ...failed, title: "\u001b[31m\u202e" }]));
  writeFileSync(many, renderReport([RELEASED, failed, named]));
  const browser = await launchBrowser();
  t.teardown(() => browser.close());
  await t.test("one run", (t) => checkOneRun(t, browser, one));
  await t.test("many runs", (t) => checkManyRuns(t, browser, many));
  await t.test("the file that `report` writes has the terminal's batch", async (t) => {
    const line = "run smoke/partition-* --bed sim --max-downtime 250ms";
    const { out } = await commandHere(folder, ...line.split(" "));
    const written = await commandHere(folder, "report");
    const { page, problems } = await openFile(browser, join(folder, written.out.trim()));
    t.equal(await page.locator("h1:visible").innerText(), "FAIL 2 runs");
    const downtimes = out.match(/(?<=\d\/1 +)[\d,]+ ms/g) ?? [];
    t.equal(downtimes.length, 2);
    for (const downtime of downtimes) t.match(await page.innerText(".overview"), downtime);
    t.same(problems, []);
  });
});
