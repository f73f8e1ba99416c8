/**
 * Tests the terminal summary of a run and of a batch of runs. It shows the verdict, the violated
 * invariant, the figures and how to repeat the run. It fits 80 columns, plain or coloured, and
 * claims nothing unproven.
 */
import { execFileSync } from "node:child_process";
import t from "tap";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { type BatchResult, summarizeBatch } from "../../reports/model/batch.ts";
import { type Screen, wrap } from "../../reports/support/screen.ts";
import { renderBatch } from "../../reports/text/batch.ts";
import { renderVerdict } from "../../reports/text/line.ts";

const PLAIN: Screen = { width: 80, colour: false, isTty: false };
const COLOURED: Screen = { width: 80, colour: true, isTty: true };
const ESCAPE = "\u001b[";
const COLOURS = new RegExp(`${String.fromCharCode(27)}\\[\\d+m`, "g");

const PASS: VerdictDocument = {
  schema: 2,
  conditions: null,
  falseFailovers: null,
  verdict: "pass",
  scenario: "level2/kill-active",
  seed: 7,
  bed: "local",
  level: 2,
  proxy: "toxiproxy 2.12.0",
  commit: "1f0c0000000000000000000000000000000000aa",
  checks: [
    {
      name: "durability",
      verdict: "pass",
      why: "5120 of 6400 acknowledged writes read back: none missing or changed",
    },
    {
      name: "divergence",
      verdict: "pass",
      why: "40 written blocks compared: 31 known to differ, 0 silent",
    },
  ],
  recovery: [
    {
      fault: "kill-host",
      target: "a",
      interruptionMs: 249.5,
      measuredMs: 249.5,
      resolutionMs: 3.2,
      stages: { detectMs: 100, arbitrateMs: 10, startMs: 120, serveMs: null },
      redundantMs: null,
      redundancyLosses: null,
      writeLatencyMs: null,
      otherGaps: [],
    },
  ],
  operations: { ok: 9_000, fail: 12, info: 40 },
  lost: { acknowledged: 0, oldestMs: null },
  divergence: { knownBlocks: 31, silentBlocks: 0, way: "one" },
  availability: 0.9821,
  replay:
    "npx --no-install faultline run level2/kill-active --seed 7 --bed local --plan runs/x/plan.json",
  broken: null,
};

await t.test("a pass shows every figure with its unit and n", (t) => {
  const text = renderVerdict(PASS, PLAIN);
  const flat = text.replace(/\s+/g, " ");
  for (const part of [
    "PASS level2/kill-active seed 7, bed local, level 2",
    "level 2 downtime 250 ms (± 3.2 ms)",
    "requests 52 failed (in the whole run; 40 may have taken effect)",
    "fault kill-host of a stages",
    "detect 100 ms + arbitrate 10 ms + guest boot 120 ms + serve not seen",
    "lost writes 0 (5120 of 6400 acknowledged writes read back",
    "31 blocks (40 written blocks compared: 31 known to differ, 0 silent)",
    "98.21 % (probe writes",
    "9,000 ok, 12 failed, 40 indeterminate",
    "2 of 2 passed (durability, divergence)",
    "toxiproxy 2.12.0",
    PASS.commit,
  ]) {
    t.ok(flat.includes(part), part);
  }
  const [, command = ""] = /^ {2}replay\s+(npx[\s\S]*)\n$/m.exec(renderVerdict(PASS, PLAIN)) ?? [];
  t.match(command, /\n/, "it takes two lines here");
  const words = execFileSync("sh", ["-c", `npx() { echo npx "$@"; }; ${command}`]).toString();
  t.equal(words, `${PASS.replay}\n`, "pasted as it stands it is one command");
  t.end();
});

await t.test("the short form fits a screen, and states a failure once", (t) => {
  const why = "3 of 6400 acknowledged writes are lost";
  const failed: VerdictDocument = {
    ...PASS,
    verdict: "fail",
    checks: [{ name: "durability", verdict: "fail", why }],
    lost: { acknowledged: 3, oldestMs: null },
    recovery: Array.from({ length: 40 }, () => PASS.recovery).flat(),
    replay: "npx --no-install faultline run level2/kill-active --seed 7 --bed sim",
  };
  const text = renderVerdict(failed, { ...PLAIN, program: "faultline" }, { folder: "my runs" });
  t.ok(text.split("\n").length <= 24, text);
  t.equal(text.split(why).length, 2);
  t.match(text, "kill-host of a, the worst of 40");
  t.match(text, /next +faultline report 'my runs'\n {2}replay +faultline run .* sim\n$/);
  t.notMatch(text, PASS.commit);
  t.end();
});

await t.test("a pass leads with four figures, and keeps routine remarks for --verbose", (t) => {
  const replies = [{ status: "503", count: 52 }];
  const notes = [
    "The application (app) ran at site a, and the figures are those of its requests.",
    "Of the writes that were read back, 0 had to survive a reboot.",
  ];
  const passed: VerdictDocument = {
    ...PASS,
    recovery: PASS.recovery.map((entry) => ({ ...entry, replies })),
    system: { name: "pair", notes },
    tested: { summary: "kill-host of a; checked lost writes", exercised: [], checked: [] },
    notJudged: [
      { name: "linearizability", why: "a request file reads only at the end" },
      { name: "one-runner", why: "the guest had no client" },
    ],
  };
  const text = renderVerdict(passed, PLAIN, { folder: "runs" });
  const labels = text.match(/(?<=^ {2})\w+( \w+)?/gm);
  t.same(labels?.slice(0, 4), ["downtime", "lost writes", "requests", "divergence"]);
  t.ok(text.split("\n").length <= 22, "it leaves room for the folder and a prompt");
  t.match(text, /52 failed \(52 × 503\).*0 had to survive.*exercised.*one-runner/s);
  t.notMatch(text, /ran at site|linearizability|replies/);
  t.match(renderVerdict(passed, PLAIN), /ran at site.*linearizability/s);
  const more = { ...passed, operations: { ok: 1, fail: 12, info: 50 } };
  t.match(renderVerdict(more, PLAIN), /requests +62 failed.*50 may have.*replies +52 × 503/s);
  t.end();
});

await t.test("no line is wider than the screen, coloured or not, but for one long word", (t) => {
  for (const screen of [PLAIN, COLOURED]) {
    for (const line of renderVerdict(PASS, screen).replace(COLOURS, "").split("\n")) {
      const isOneWord = line.trim().split(" ").length === 1;
      t.ok(line.length <= 80 || isOneWord, `${line.length}: ${line}`);
    }
  }
  t.end();
});

await t.test("colours appear on a coloured screen only and change no text", (t) => {
  const [plain, coloured] = [renderVerdict(PASS, PLAIN), renderVerdict(PASS, COLOURED)];
  t.notOk(plain.includes(ESCAPE), "plain");
  t.ok(coloured.includes(`${ESCAPE}32m`), "green");
  t.equal(coloured.replace(COLOURS, ""), plain);
  t.end();
});

await t.test("a fail names the broken rule before any figure", (t) => {
  const why = "5120 of 6400 acknowledged writes read back: 3 lost";
  const checks = [{ name: "durability", verdict: "fail", why } as const];
  const lost = { acknowledged: 3, oldestMs: 12.5 };
  const text = renderVerdict({ ...PASS, verdict: "fail", checks, lost }, PLAIN);
  t.match(text, /^FAIL /);
  t.ok(text.indexOf("durability: 5120") < text.indexOf("downtime"), "the rule comes first");
  t.match(text, /lost writes +3 \(acknowledged up to 13 ms/);
  t.end();
});

await t.test("a figure that was not checked is shown as unknown", (t) => {
  const nothing = { checks: [], recovery: [], availability: null } as const;
  const text = renderVerdict({ ...PASS, ...nothing, verdict: "unknown" }, PLAIN);
  t.match(text, /lost writes +unknown \(not checked\)/);
  t.match(text, /divergence +unknown \(not checked\)/);
  t.match(text, /availability +unknown/);
  t.end();
});

await t.test("a downtime that was measured too coarsely is unknown, with the measurement", (t) => {
  const [entry] = PASS.recovery;
  if (entry === undefined) throw new Error("the document has a recovery");
  const recovery = [{ ...entry, interruptionMs: null, resolutionMs: 40 }];
  const text = renderVerdict({ ...PASS, recovery }, PLAIN);
  t.match(text.replace(/\s+/g, " "), /unknown \(measured 250 ms ± 40 ms/);
  t.end();
});

await t.test("a broken run says code, message and hint", (t) => {
  const broken = { code: "PORT_TAKEN", message: "port 7001 is taken", hint: "End it." };
  const text = renderVerdict({ ...PASS, verdict: "broken", broken }, PLAIN);
  t.match(text, /^BROKEN /);
  t.match(text, /PORT_TAKEN +port 7001 is taken/);
  t.match(text, /hint +End it\./);
  t.end();
});

await t.test("the worst run decides a batch, and spans are nearest-rank percentiles", (t) => {
  const [entry] = PASS.recovery;
  if (entry === undefined) throw new Error("the document has a recovery");
  const results: readonly BatchResult[] = Array.from({ length: 20 }, (_, index) => {
    const recovery = [{ ...entry, interruptionMs: index + 1, measuredMs: index + 1 }];
    return { verdict: { ...PASS, seed: index + 1, recovery }, record: `runs/${index + 1}` };
  });
  const good = summarizeBatch(results);
  t.match(good, { verdict: "pass", n: 20, counts: { pass: 20 } });
  t.match(good.interruptionMs, { n: 20, p50: 10, p95: 19, max: 20 });
  t.equal(good.stages.serveMs.n, 0, "an unseen stage counts for nothing");
  const bad = { ...PASS, seed: 21, verdict: "unknown" } as const;
  const mixed = summarizeBatch([...results, { verdict: bad, record: "runs/21" }]);
  t.equal(mixed.verdict, "unknown");
  t.equal(summarizeBatch([]).verdict, "unknown", "nothing that ran shows nothing");
  const text = renderBatch(mixed, PLAIN);
  t.match(text, /n = 21: 0 fail, 0 broken, 1 unknown, 20 pass/);
  t.match(text, /seed 21 unknown/);
  t.match(text, /serve +0 +unknown/);
  t.end();
});

await t.test("a coarse downtime counts in percentiles as itself plus its resolution", (t) => {
  const [entry] = PASS.recovery;
  if (entry === undefined) throw new Error("the document has a recovery");
  const recovery = [{ ...entry, interruptionMs: null, measuredMs: 200, resolutionMs: 40 }];
  const summary = summarizeBatch([{ verdict: { ...PASS, recovery }, record: "runs/1" }]);
  t.match(summary.interruptionMs, { n: 1, max: 240 });
  t.equal(summary.coarse, 1);
  t.end();
});

/** Runs with the given downtimes; null is one that never ended. */
function interrupted(...runs: readonly (readonly (number | null)[])[]): readonly BatchResult[] {
  const [entry] = PASS.recovery;
  if (entry === undefined) throw new Error("the document has a recovery");
  return runs.map((spans, seed) => {
    const recovery = spans.map((span, site) => {
      return { ...entry, site: `s${site + 1}`, interruptionMs: span, measuredMs: span };
    });
    return { verdict: { ...PASS, seed, recovery }, record: `runs/${seed}` };
  });
}

await t.test("a served site does not halve the other site's downtime", (t) => {
  const { interruptionMs } = summarizeBatch(interrupted([2, 400], [410, 2], [2, 420]));
  t.match(interruptionMs, { n: 3, p50: 410, max: 420 });
  t.end();
});

await t.test("a run whose service never returned has the longest downtime", (t) => {
  const summary = summarizeBatch(interrupted([250], [null], [2, null], [240]));
  t.match(summary.interruptionMs, { n: 4, p50: 250, p95: Number.POSITIVE_INFINITY });
  t.match(summary, { endless: 2, coarse: 0 });
  const text = renderBatch(summary, PLAIN);
  t.match(text, /downtime +4 +250 +no end +no end\n/);
  t.match(text, /2 never ended and count as infinite/);
  const [entry] = PASS.recovery;
  if (entry === undefined) throw new Error("the document has a recovery");
  const silent = { ...PASS, recovery: [{ ...entry, interruptionMs: null, silentMs: 200 }] };
  t.equal(summarizeBatch([{ verdict: silent, record: "runs/1" }]).endless, 1);
  t.end();
});

await t.test("a batch reports no loss only if durability was checked", (t) => {
  const failed = { ...PASS, verdict: "fail", checks: [], recovery: [] } as const;
  const none = renderBatch(summarizeBatch([{ verdict: failed, record: "runs/1" }]), PLAIN);
  t.match(none, /lost acknowledged writes: unknown/);
  t.match(none, /undetected block mismatches: unknown/);
  const server = summarizeBatch([{ verdict: { ...failed, level: 0 }, record: "runs/1" }]);
  t.notMatch(renderBatch(server, PLAIN), /block mismatches|guest boot/, "a server has neither");
  const results = [PASS, failed].map((verdict) => ({ verdict, record: "runs/1" }));
  t.match(
    renderBatch(summarizeBatch(results), PLAIN),
    /lost acknowledged writes: 0 \(checked in 1 of 2 runs\)/,
  );
  t.end();
});

await t.test("text is broken between words and never inside one", (t) => {
  t.same(wrap("aa bb cc", 5), ["aa bb", "cc"]);
  t.same(wrap("a-very-long-word b", 5), ["a-very-long-word", "b"]);
  t.same(wrap("one\ntwo", 80), ["one", "two"]);
  t.end();
});
