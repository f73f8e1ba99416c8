/**
 * Redraws the pictures in docs/images. The report is the page of `npm start`. Each other comes from
 * the command that precedes it in the README or its guide. The distance and jitter charts are
 * simulated. The rest need an idle machine.
 *
 * Usage: npm run pictures [-- report limits jitter console services] [--stored <folder>]
 *
 * The table is Miniflux's. It needs Docker with the images that `.ci/run --applications` builds, or
 * `--stored` with the `.faultline` folder of a finished table.
 */
import { copyFileSync, cpSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { execa } from "execa";
import type { Browser } from "playwright-core";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { launchBrowser, openFile } from "../../support/browser.ts";
import { background, type Running } from "../../support/command.ts";
import { becomes, confirm } from "../../support/console.ts";
import { withRecords } from "../bench/scenario-batch.ts";

const IMAGES = "docs/images";
const APPLICATION = "suites/long/applications/miniflux";
const REPORT = ".faultline/report.html";
const VIEWPORT = { width: 1_200, height: 1_080 };
/** Together they fill the console's chart, which shows one minute. */
const CONSOLE_MS = { beforeFault: 45_000, afterFault: 15_000 };

const { values, positionals } = parseArgs({
  options: { stored: { type: "string" } },
  allowPositionals: true,
});

/** The arguments of the last `faultline` command before the picture, as a shell would read them. */
function argumentsFor(file: string, page = "README.md"): string {
  const text = readFileSync(page, "utf8");
  const place = text.indexOf(`images/${file})`);
  const found = [...text.slice(0, Math.max(0, place)).matchAll(/^faultline (.*)$/gm)].at(-1);
  if (found?.[1] === undefined) throw new Error(`${page} has no command before ${file}`);
  return found[1];
}

/** @param more further arguments, which the shell does not read */
function start(cwd: string, line: string, ...more: readonly string[]): Running {
  const program = [process.execPath, resolve("harness/cli/bin.js")];
  const script = `node=$1; bin=$2; shift 2; exec "$node" "$bin" ${line} "$@"`;
  return background("sh", ["-c", script, "sh", ...program, ...more], cwd);
}

async function run(cwd: string, line: string, ...more: readonly string[]): Promise<void> {
  const { exitCode, stdout, stderr } = await start(cwd, line, ...more).ended;
  if (exitCode !== 0) throw new Error(`${line}: status ${exitCode}\n${stdout}${stderr}`);
}

const PICTURES: Readonly<Record<string, (cwd: string, browser: Browser) => Promise<void>>> = {
  async report(cwd, browser) {
    await execa("npm", ["start", "--", "--out", cwd], { stdio: "inherit" });
    const viewport = { ...VIEWPORT, height: 600 };
    const { page } = await openFile(browser, resolve(REPORT), { viewport });
    // The picture outlives the commit and the branch that drew it.
    const style = ".revision { display: none }";
    await page.screenshot({ path: `${IMAGES}/report.png`, fullPage: true, style });
  },
  async limits(cwd) {
    await run(cwd, argumentsFor("limits.svg", "docs/guides/distance.md"));
    copyFileSync(join(cwd, ".faultline/limits/latest/limits.svg"), `${IMAGES}/limits.svg`);
  },
  async jitter(cwd, browser) {
    copyFileSync("docs/examples/jitter.yaml", join(cwd, "jitter.yaml"));
    await run(cwd, argumentsFor("jitter.png", "docs/guides/experiments.md"));
    const { page } = await openFile(browser, join(cwd, REPORT), { viewport: VIEWPORT });
    await page.locator(".curves").screenshot({ path: `${IMAGES}/jitter.png` });
  },
  async console(cwd, browser) {
    const up = start(cwd, argumentsFor("console.png"));
    try {
      const page = await browser.newPage({ viewport: { width: 1_280, height: 781 } });
      await page.goto(await up.prints(/http:\S+#token=\w+/));
      await becomes(page, "healthy");
      await pause(CONSOLE_MS.beforeFault);
      await confirm(page, "Kill host a");
      await pause(CONSOLE_MS.afterFault);
      await page.screenshot({ path: `${IMAGES}/console.png` });
    } finally {
      await up.stop();
    }
  },
  async services(cwd, browser) {
    if (values.stored === undefined) {
      cpSync(APPLICATION, cwd, { recursive: true });
      await run(cwd, argumentsFor("services.png", "docs/guides/compose-file.md"));
    } else {
      await run(cwd, "report", resolve(values.stored));
    }
    const { page } = await openFile(browser, join(cwd, REPORT), { viewport: VIEWPORT });
    const table = page.getByRole("region", { name: "Services against faults" });
    await table.screenshot({ path: `${IMAGES}/services.png` });
  },
};

const names = positionals.length > 0 ? positionals : Object.keys(PICTURES);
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
