/** Opens the HTML report of `faultline limits` in Chromium, on screen and in print. */
import { join } from "node:path";
import t from "tap";
import { commandHere } from "../../../chaos/cli/here.ts";
import { unpacked } from "../../../compat/fixtures.ts";
import { launchBrowser, NEEDS_BROWSER, openFile } from "../../../support/browser.ts";

await t.test("the page shows answer and chart, and fits the screen", NEEDS_BROWSER, async (t) => {
  const dir = t.testdir({});
  await commandHere(
    dir,
    ..."limits --bed sim --level 2 --distance 0,600mi --samples 100".split(" "),
  );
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
    t.match(
      await page.innerText("main"),
      /Level 2 reaches 169 miles.* flush of 10 ms, and reaches 549 miles.* flush of 1 ms/,
    );
    t.equal(await page.locator("figure svg:visible").count(), 1);
    const fio = await page.locator(".command code").boundingBox();
    t.ok(fio !== null && fio.width > 3 * fio.height, "the command has room for whole words");
    t.equal(await page.evaluate("document.documentElement.scrollWidth"), width);
    t.same(problems, []);
  }
});

await t.test("the answer for one distance prints on one sheet", NEEDS_BROWSER, async (t) => {
  // Of --bed sim --distance 365km --points 2 --loss 1% --samples 100 --request 2writes
  const dir = t.testdir(unpacked("bbc9cac5/lossy-sweep"));
  await commandHere(dir, "limits", "--from", ".");
  const browser = await launchBrowser();
  t.teardown(() => browser.close());
  const { page } = await openFile(browser, join(dir, ".faultline/limits/latest/report.html"), {});
  t.match(await page.innerText("h1"), /^365 km: /);
  t.match(await page.innerText("main"), /your 365 km[^$]*Asynchronous copy[^$]*Not measured/);
  t.match(
    await page.innerText("header"),
    /Application: a model of an ordinary database.* on \d{4}-\d\d-\d\d/,
  );
  for (const format of ["A4", "Letter"]) {
    const margin = { top: "1cm", bottom: "1cm", left: "1cm", right: "1cm" };
    const pdf = (await page.pdf({ format, margin })).toString("latin1");
    t.equal(pdf.match(/\/Type \/Page\b/g)?.length, 1, format);
  }
});

await t.test("an application's table keeps its columns on a phone", NEEDS_BROWSER, async (t) => {
  const dir = t.testdir(unpacked("bbc9cac5/application-sweep"));
  await commandHere(dir, "limits", "--from", ".");
  const browser = await launchBrowser();
  t.teardown(() => browser.close());
  const file = join(dir, ".faultline/limits/latest/report.html");
  const { page } = await openFile(browser, file, { viewport: { width: 390, height: 800 } });
  const cells = await page.locator(".beside tr > :last-child").all();
  const boxes = await Promise.all(cells.map((cell) => cell.boundingBox()));
  t.equal(boxes.length, 5);
  t.equal(new Set(boxes.map((box) => box?.x)).size, 1, "the last column has one left edge");
  t.ok(boxes.every((box) => box !== null && box.x + box.width <= 390));
});
