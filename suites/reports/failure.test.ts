/** In a failure, the finding leads and the pair's figures step back. */
import t from "tap";
import type { GateResult, VerdictDocument } from "../../harness/record/types.ts";
import { runPage } from "../../reports/html/run.ts";
import { html } from "../../reports/html/template.ts";
import { renderVerdict } from "../../reports/text/line.ts";
import { RELEASED } from "./sample-runs.ts";

const SCREEN = { width: 80, colour: false, isTty: false };
const BRIEF = { folder: ".faultline/runs/latest" };
const HALF_DONE = { name: "atomicity", verdict: "fail", why: "368 writes half done" } as const;
const CONVERGED = { name: "convergence", verdict: "pass", why: "" } as const;

/** Twenty failovers, after the last of which redundancy does not return. */
function series(changes: Partial<VerdictDocument> = {}): VerdictDocument {
  const each = Array.from({ length: 20 }, (_, index) => ({
    fault: "kill-host",
    target: "a",
    atMs: 5_000 * index,
    writes: { "half-done": 18, whole: 1, absent: 6 },
  }));
  const recovery = each.flatMap((_, index) =>
    RELEASED.verdict.recovery
      .slice(0, 1)
      .map((entry) => ({ ...entry, fault: "kill-host", redundantMs: index < 19 ? 3_000 : null })),
  );
  const kept = RELEASED.verdict.checks.filter(({ name }) => name !== "convergence");
  return {
    ...RELEASED.verdict,
    verdict: "fail",
    checks: [HALF_DONE, ...kept, CONVERGED],
    divergence: { ...RELEASED.verdict.divergence, peakBlocks: 373, endBlocks: 347 },
    failovers: { planned: 20, each },
    recovery,
    ...changes,
  };
}

const figuresIn = (text: string) =>
  text
    .split("\n\n")
    .slice(2, -1)
    .flatMap((block) => block.split("\n"));

await t.test("a failure has five lines of figures, and --verbose has all", async (t) => {
  const lines = figuresIn(renderVerdict(series(), SCREEN, BRIEF));
  t.same(
    lines.map((line) => line.slice(0, 17).trim()),
    ["downtime", "lost writes", "interrupted", "", "redundancy"],
  );
  const verbose = renderVerdict(series(), SCREEN).replace(/\s+/g, " ");
  t.match(verbose, /stages .* 347 blocks when the load ended|347 blocks when the load .* stages/);
  t.notMatch(verbose, "at the end");
  const pass = renderVerdict(series({ verdict: "pass", checks: [CONVERGED] }), SCREEN, BRIEF);
  t.match(pass, /\n {2}stages /, "a pass is about those figures");
});

await t.test("a missed limit keeps the figures that it is about", async (t) => {
  const gates = [{ gate: "maxDowntimeMs", verdict: "fail", why: "" } as GateResult];
  const lines = figuresIn(renderVerdict(series({ gates }), SCREEN, BRIEF));
  t.equal(lines.length, 5);
  t.match(lines.join("\n"), /^ {2}downtime .*\n {2}stages /s);
});

await t.test("a series says how often redundancy returned", async (t) => {
  const textOf = (document: VerdictDocument) => renderVerdict(document, SCREEN, BRIEF);
  t.match(textOf(series()), "restored 19 times; the last host stays down");
  const checks = series().checks.filter((check) => check !== CONVERGED);
  t.match(textOf(series({ checks })), "restored 19 times; not after failover 20");
});

await t.test("the page has the finding before any figure", async (t) => {
  const run = { verdict: series(), record: "" };
  const page = html`${runPage(run, { hasCharts: false, eventsMax: 0 })}`.markup;
  t.match(page.slice(0, page.indexOf("downtime")), HALF_DONE.why);
});
