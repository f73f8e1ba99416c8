/** One scenario of each family passes on real processes, through the built command. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import * as v from "valibot";
import { sampled } from "../support/size.ts";
import { untimedCopy } from "../support/untimed.ts";

const ROOT = process.cwd();
const out = mkdtempSync(join(tmpdir(), "faultline-scenarios-"));
t.teardown(() => rmSync(out, { recursive: true, force: true }));
t.setTimeout(1_200_000);

const summary = v.looseObject({
  verdict: v.string(),
  givenUp: v.number(),
  results: v.array(v.looseObject({ why: v.array(v.string()), record: v.optional(v.string()) })),
});

function faultline(args: readonly string[], asked: Readonly<Record<string, string>> = {}) {
  const { NODE_OPTIONS: _hooks, ...env } = process.env;
  return execa(process.execPath, [join(ROOT, "harness/cli/bin.js"), ...args], {
    env: { ...env, ...asked },
    extendEnv: false,
    reject: false,
    stdin: "ignore",
    timeout: 240_000,
  });
}

async function batch(args: readonly string[], proxy: "as found" | "embedded") {
  const asked = proxy === "embedded" ? { FAULTLINE_TOXIPROXY: proxy } : {};
  const { exitCode, stdout } = await faultline(["run", ...args, "--out", out, "--json"], asked);
  return { exitCode, summary: v.parse(summary, JSON.parse(stdout)) };
}

/** A real run does not repeat exactly, so a failure is traced before its folder is removed. */
async function traceOf(record: string): Promise<readonly string[]> {
  const { stdout } = await faultline(["trace", record, "--history", "--wide"]);
  return stdout.split("\n");
}

const LOCAL = sampled(
  [
    ["level2/kill-active", "as found"],
    ["level2/hang-active", "as found"],
    ["level3/kill-active", "as found"],
    ["level3/migrate", "embedded"],
    ["split/resolved", "embedded"],
    ["resync/blank-disk", "embedded"],
  ] as const,
  3,
);

/** The runs that a busy machine left without a verdict, with the reason. */
const undecided: string[] = [];

for (const [scenario, proxy] of LOCAL) {
  await t.test(`${scenario} does nothing wrong in real processes`, async (t) => {
    const seeds = ["--seeds", "1..1", "--workload", "short"];
    const { exitCode, summary } = await batch(
      [untimedCopy(scenario, out), "--bed", "local", ...seeds],
      proxy,
    );
    const { verdict, results } = summary;
    const why = results.flatMap((run) => run.why).join("; ");
    const lost = scenario === "split/resolved" ? summary.givenUp : 0;
    t.match(summary, { n: 1, lost, silentBlocks: 0 }, "only a discarded side was lost");
    const isBad = verdict !== "pass" && verdict !== "unknown";
    const records = isBad ? results.flatMap(({ record }) => record ?? []) : [];
    const traces = await Promise.all(records.map(traceOf));
    t.notOk(isBad, `${verdict}: ${why}`, { traces });
    if (verdict === "unknown") undecided.push(`${scenario}: ${why}`);
    const name = proxy === "embedded" ? /^embedded/ : /^toxiproxy/;
    t.match(summary, { proxy: name }, `proxy ${proxy}`);
    t.equal(exitCode, verdict === "pass" ? 0 : 2, "status");
    t.end();
  });
}

await t.test("most runs in real processes are decided", (t) => {
  t.ok(undecided.length < LOCAL.length / 2, undecided.join("\n"));
  t.end();
});
