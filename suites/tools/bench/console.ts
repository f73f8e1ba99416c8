/** How soon the console shows a change, and whether its memory grows once the chart is full. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Page } from "playwright-core";
import { startConsole } from "../../../chaos/live/console/console.ts";
import type { ClusterService } from "../../../chaos/live/service.ts";
import { type UpOptions, withCluster } from "../../../chaos/live/up.ts";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { CHART_SECONDS } from "../../../reports/console/view.ts";
import { launchBrowser } from "../../support/browser.ts";
import { becomes, shows } from "../../support/console.ts";
import type { Bench } from "./bench.ts";
import { fact, figure, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const CLUSTER: UpOptions = {
  name: "bench",
  level: 2,
  quorum: "one",
  sites: "two",
  preferred: "a",
  peerLoss: "preferred",
  release: "received",
  mismatch: "keep-active",
  controller: false,
  out: ".",
};
const KILLS = 20;
const GROWTH_MAX = 1.1;

/** Runs in the page: records the wall time of each first frame that shows host b as down. */
const OBSERVER = `{
  const badge = document.querySelector('[aria-label="host b"] .badge');
  window.shownAt = [];
  new MutationObserver(() => {
    if (badge.textContent === "down") requestAnimationFrame(() => shownAt.push(Date.now()));
  }).observe(badge, { characterData: true, childList: true, subtree: true });
}`;

export function consoleRows(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (cwd) => {
    const rows: Row[] = [];
    const { signal } = new AbortController();
    const host = { cwd, env: process.env, signal, onProgress: bench.say, onError: bench.say };
    const browser = await launchBrowser();
    try {
      await withCluster(CLUSTER, host, async (service) => {
        const page = await browser.newPage();
        const stop = await startConsole(service, 0);
        rows.push(...(await measure(service, page, bench).finally(stop)));
      });
    } finally {
      await browser.close();
    }
    return rows;
  });
}

async function measure(service: ClusterService, page: Page, bench: Bench): Promise<Row[]> {
  await page.goto(service.consoleUrl ?? "");
  const chartIsFull = pause(1_000 * CHART_SECONDS);
  await becomes(page, "healthy");
  await page.evaluate(OBSERVER);
  const killedAt: number[] = [];
  while (killedAt.length < KILLS) {
    killedAt.push(Date.now());
    await service.handle({ op: "fault", fields: { fault: "kill-host", on: "b" }, forMs: null });
    await shows(page, "host b", "down");
    await service.handle({ op: "heal", id: null });
    await becomes(page, "healthy");
  }
  const shownAt = await page.evaluate<number[]>("shownAt");
  const delays = killedAt.map((at, index) => (shownAt[index] ?? Number.NaN) - at);
  await chartIsFull;
  const seconds = bench.count(20, 600);
  bench.say(`console: watching memory for ${seconds} s`);
  const before = await heaps(page);
  await pause(1_000 * seconds);
  const after = await heaps(page);
  return [
    figure("from the request to kill a host to the frame that shows it", delays, {
      unit: "ms",
      bounds: [{ of: "p95", atMost: 250 }],
    }),
    ...(["page", "controller"] as const).map((part) =>
      fact(
        `live heap of the ${part} with a full chart, and ${seconds} s later`,
        [before, after].map((heap) => `${(heap[part] / 1e6).toFixed(2)} MB`).join(", then "),
        { target: `≤ ${GROWTH_MAX} ×`, isMet: after[part] <= GROWTH_MAX * before[part] },
      ),
    ),
  ];
}

/** After a full collection. The controller's heap includes the benchmark's own. */
async function heaps(page: Page): Promise<{ page: number; controller: number }> {
  const devtools = await page.context().newCDPSession(page);
  await devtools.send("HeapProfiler.collectGarbage");
  const { usedSize } = await devtools.send("Runtime.getHeapUsage");
  setFlagsFromString("--expose-gc");
  runInNewContext("gc()");
  return { page: usedSize, controller: process.memoryUsage().heapUsed };
}
