/**
 * Runs the faults `replace`, `reboot`, `power` and `full` on a small compose application, with and
 * without planted bugs. A cell is one fault on one service. These cases are too slow for CI, which
 * runs only those of suites/e2e/stacks/cells.test.ts.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { eventsNamed } from "../../../harness/record/events.ts";
import { readEvents, readHistory } from "../../../harness/record/reader.ts";
import type { RunSummary } from "../../../reports/ci/summary.ts";
import { runNotes, skipWithoutVolumeDisks as skip } from "../../support/notes-stack.ts";

const options = { skip, timeout: 900_000 };
t.setTimeout(3 * options.timeout);

// The runs mostly wait. The first takes about as long as the others together.
// tap keeps a test's output in its options, so tests that start together each need a copy.
t.jobs = 2;
await Promise.all([
  t.test("a failed replacement names its cause", { ...options }, async (t) => {
    const ran = await runNotes(t.testdir(), "resolves-once", "replace/store --deadline 15s");
    t.match(ran, { status: 1, out: /cause +the address\. Passed alone: the silence, the length/ });
  }),
  t.test("a correct stack passes the four columns", { ...options }, async (t) => {
    const dir = t.testdir();
    const { status, out } = await runNotes(dir, "none", "--columns replace,reboot,power,full");
    t.equal(status, 0, "exit status", { out });
    const text = readFileSync(join(dir, ".faultline/summary.json"), "utf8");
    const { runs, skipped } = JSON.parse(text) as RunSummary;
    const passed = runs.map(({ verdict }) => verdict.scenario);
    for (const cell of ["replace/store", "reboot/all", "power/store", "full/store"])
      t.ok(passed.includes(cell), cell);
    t.match(skipped, [{ why: "app has no volume" }, { why: "app has no volume" }]);
  }),
  t.test("a long absence begins while the application is idle", { ...options }, async (t) => {
    const dir = t.testdir();
    t.match(await runNotes(dir, "none", "replace/store/length"), { status: 0 });
    const folder = join(dir, ".faultline/runs/latest");
    const [injected] = eventsNamed(readEvents(join(folder, "events.ndjson")).lines, "fault");
    const heldAt = injected?.atInjectUs ?? 0;
    const { lines } = readHistory(join(folder, "history.ndjson"));
    const repliesIn = (fromMs: number, toMs: number) =>
      lines
        .filter((line) => line.type === "ok" || line.type === "fail" || line.type === "info")
        .filter(({ at }) => at > heldAt + 1_000 * fromMs && at < heldAt + 1_000 * toMs);
    // Only requests are held, so the reply to an earlier one may come at any time.
    const held = lines.flatMap((line) => (line.type === "invoke" && line.at > heldAt ? line : []));
    t.ok((held[0]?.at ?? Infinity) < heldAt + 500_000, "the clients go on sending");
    const arrived = repliesIn(250, 500).filter((reply) => held.some(({ op }) => op === reply.op));
    t.same(arrived, [], "no request arrives before the kill");
    t.not(repliesIn(-500, 0).length, 0, "unlike before the hold");
  }),
  t.test("a crash that recovers is a finding, and passes", { ...options }, async (t) => {
    const ran = await runNotes(t.testdir(), "crashes", "restart/store delay/store");
    t.match(ran, {
      status: 0,
      out: /^FINDING {2}restart\/store: app crashed.*\n.*log of app:\n.*the store is gone/,
    });
  }),
]);
