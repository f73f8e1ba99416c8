/**
 * Redraws the pictures in docs/images. The report and the distance chart come from the simulator.
 * The console and the services are real, so they need an idle machine. The services need Docker.
 * Usage: npm run pictures [-- report limits console services]
 */
import { copyFileSync, cpSync } from "node:fs";
import { join } from "node:path";
import type { Browser } from "playwright-core";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { commandHere } from "../../chaos/cli/here.ts";
import { launchBrowser, openFile } from "../../support/browser.ts";
import { faultline } from "../../support/command.ts";
import { becomes, confirm } from "../../support/console.ts";
import { inProject } from "../../support/stacks.ts";
import { withRecords } from "../bench/scenario-batch.ts";

const IMAGES = "docs/images";

async function run(cwd: string, ...args: readonly string[]): Promise<void> {
  const { status, out, err } = await commandHere(cwd, ...args);
  if (status !== 0) throw new Error(`${args.join(" ")}: status ${status}\n${out}${err}`);
}

const PICTURES: Readonly<Record<string, (cwd: string, browser: Browser) => Promise<void>>> = {
  async report(cwd, browser) {
    const file = join(cwd, "report.html");
    await run(
      cwd,
      ..."run level2/hang-active --bed sim --seed 1 --reporter".split(" "),
      `html:${file}`,
    );
    const { page } = await openFile(browser, file, { viewport: { width: 1_200, height: 1_080 } });
    await page.screenshot({ path: `${IMAGES}/report.png` });
  },
  async limits(cwd) {
    await run(
      cwd,
      ..."limits --bed sim --distance 0..600mi --objective".split(" "),
      "write p99 < 15ms",
    );
    copyFileSync(join(cwd, ".faultline/limits/latest/limits.svg"), `${IMAGES}/limits.svg`);
  },
  async console(cwd, browser) {
    const up = faultline("up --console --distance 150mi --vms 3", cwd);
    try {
      const page = await browser.newPage({ viewport: { width: 1_280, height: 990 } });
      await page.goto(await up.prints(/http:\S+#token=\w+/));
      await becomes(page, "healthy");
      await pause(45_000);
      await confirm(page, "Kill host a");
      await pause(15_000);
      await page.screenshot({ path: `${IMAGES}/console.png` });
    } finally {
      await up.stop();
    }
  },
  async services(cwd, browser) {
    cpSync("docs/examples/shop", cwd, { recursive: true });
    const file = join(cwd, "report.html");
    const line =
      "run --system ./compose.yml --workload ./requests.http --workload-option drainMs=5s --reporter";
    const { status, out, err } = await inProject(cwd, line, `html:${file}`);
    if (status !== 1) throw new Error(`the shop should fail, but got ${status}\n${out}${err}`);
    const { page } = await openFile(browser, file, { viewport: { width: 1_200, height: 1_080 } });
    const table = page.getByRole("region", { name: "Services against faults" });
    await table.screenshot({ path: `${IMAGES}/services.png` });
  },
};

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(PICTURES);
const browser = await launchBrowser();
try {
  for (const name of names) {
    const draw = PICTURES[name];
    if (draw === undefined) throw new Error(`choose from ${Object.keys(PICTURES).join(", ")}`);
    await withRecords((cwd) => draw(cwd, browser));
  }
} finally {
  await browser.close();
}
