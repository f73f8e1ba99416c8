/**
 * Runs of a request file keep their data checks and figures, which come from their stored verdicts.
 * Those of ad1bec5a have a read by id and a total. The failed one has lost three writes.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { gatesInRecord, recheckRun } from "../../chaos/run/recheck.ts";
import { readVerdict } from "../../harness/record/verdict-file.ts";
import { commandHere } from "../chaos/cli/here.ts";
import { unpacked } from "./fixtures.ts";

const PASSED = "ad1bec5a/passed-requests";
const FAILED = "ad1bec5a/failed-requests";
const SERIES = ["6d5c1ea6/failed-series", "65bed451/guestbook-series", "65bed451/resend-series"];

for (const fixture of [PASSED, FAILED, ...SERIES]) {
  await t.test(`${fixture} keeps its verdict, figures and stories`, async (t) => {
    const folder = t.testdir(unpacked(fixture));
    const stored = readVerdict(join(folder, "verdict.json"));
    const checked = recheckRun(folder, folder);
    for (const name of ["verdict", "lost", "halfDoneWrites", "stories", "failovers"] as const)
      t.strictSame(checked[name], stored[name], name);
    const durability = stored.checks.find(({ name }) => name === "durability");
    const taken = checked.checks.filter(({ isTakenOver }) => isTakenOver);
    t.strictSame(taken[0], { ...durability, isTakenOver: true });
    t.notOk(taken.some(({ name }) => name === "convergence"));
  });
}

await t.test("check says what it took over, and report tells the story", async (t) => {
  const folder = t.testdir(unpacked(FAILED));
  const { status, out } = await commandHere(folder, "check", ".");
  t.equal(status, 1);
  t.match(out, /taken over +durability, duplicates/);
  t.match(out, "the same verdict and figures as stored");
  t.match(await commandHere(folder, "report", ".", "--output", "run.html"), { status: 0 });
  t.match(readFileSync(join(folder, "run.html"), "utf8"), "Write 1378688413 was acknowledged");
});

await t.test("gates apply to the stored figures", async (t) => {
  const folder = t.testdir(unpacked(FAILED));
  t.match(gatesInRecord(folder, { maxLostWrites: 2 }), [{ verdict: "fail", value: 3 }]);
  t.match(gatesInRecord(folder, { maxLostWrites: 3 }), [{ verdict: "pass", value: 3 }]);
});

for (const fixture of [PASSED, FAILED, "6d5c1ea6/passed-series"]) {
  await t.test(`${fixture} is unknown without its verdict`, async (t) => {
    const { "verdict.json": _verdict, ...files } = unpacked(fixture);
    const folder = t.testdir(files);
    const { verdict, checks, lost } = recheckRun(folder, folder);
    t.equal(verdict, "unknown");
    t.equal(lost.isUnchecked, true);
    t.match(
      checks.filter((check) => check.verdict !== "pass"),
      ["durability", "atomicity", "duplicates"].map((name) => ({ name, why: /repeat the run/ })),
    );
    t.match(gatesInRecord(folder, { maxLostWrites: 0 }), [{ verdict: "unknown" }]);
    const bare = await commandHere(folder, "check", "history.ndjson");
    t.match(bare, { status: 2, out: /UNKNOWN.*run's\s+folder/s });
  });
}
