/** `run` with many scenarios, shards and `merge`, through the command line. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import fc from "fast-check";
import t from "tap";
import { shardOfRuns, shardOfSeeds } from "../../../chaos/uses/ci/plan-batch.ts";
import { expandPattern } from "../../../chaos/uses/ci/select.ts";
import type { RunSummary } from "../../../reports/ci/summary.ts";
import { HUNG_AFTER_MS } from "../../support/hung.ts";
import { commandHere, type Ended } from "../cli/here.ts";

const cwd = mkdtempSync(join(tmpdir(), "faultline-batch-"));
t.teardown(() => rmSync(cwd, { recursive: true, force: true }));
t.setTimeout(HUNG_AFTER_MS);

const faultline = (line: string): Promise<Ended> => commandHere(cwd, ...line.split(" "));
const read = (path: string): string => readFileSync(join(cwd, path), "utf8");
const summaryIn = (out: string): RunSummary =>
  JSON.parse(read(`${out}/summary.json`)) as RunSummary;
const RUN = "run mine --bed sim --workload short --jobs 1";

mkdirSync(join(cwd, "mine/deep"), { recursive: true });
for (const [name, bed] of Object.entries({ one: "sim", "deep/two": "sim", real: "local" })) {
  const text = readFileSync("chaos/scenarios/level2/kill-active.yaml", "utf8")
    .replace(/^name:.*/m, `name: ${name}`)
    .replace(/^beds:.*/m, `beds: [${bed}]`);
  writeFileSync(join(cwd, `mine/${name}.yaml`), text);
}
const whole = await faultline(`${RUN} --out whole --reporter junit:reports/junit.xml`);

await t.test("globs and groups select scenarios", async (t) => {
  t.same(expandPattern("level?/kill-active", cwd), ["level2/kill-active", "level3/kill-active"]);
  t.same(expandPattern("level2/", cwd), expandPattern("level2/*", cwd));
  t.same(expandPattern("./mine/*.yaml", cwd), ["mine/one.yaml", "mine/real.yaml"]);
  t.same(expandPattern("**/two.yaml", cwd), ["mine/deep/two.yaml"]);
});

await t.test("a folder runs as one batch and skips scenarios of other beds", async (t) => {
  t.match(whole, { status: 0, out: /real does not run in bed sim.*PASS {2}2 passed, 1 skipped/s });
  t.match(read("reports/junit.xml"), 'tests="3" failures="0" errors="0"');
  t.match(await faultline("run mine/r* --bed sim"), {
    status: 2,
    out: /every scenario was skipped/,
  });
});

await t.test("gate flags fail a run, spare an intended outage and are replayed", async (t) => {
  const gates = "--max-downtime 0.05s --min-availability 99.9%";
  const { status, out } = await faultline(
    `run mine/one.yaml level2/hang-guest --bed sim --jobs 1 ${gates}`,
  );
  t.equal(status, 1);
  t.match(out, "Exempt from gate flags (intended outage): level2/hang-guest");
  t.match(out, "1 passed, 1 failed");
  t.match(out, /npx --no-install faultline run .* --max-downtime 50ms --min-availability 0\.999\n/);
});

await t.test("a slower boot is a regression", async (t) => {
  const line = "run mine/one.yaml --workload short --baseline whole/summary.json";
  t.match(await faultline(line), { status: 0, out: /1 compared, 0 slower/ });
  t.match(await faultline(`${line} --boot-ms 200`), { status: 1, out: /downtime rose from/ });
});

await t.test("merged shards equal the unsharded run, and a bad shard is named", async (t) => {
  for (const index of [1, 2]) await faultline(`${RUN} --shard ${index}/2 --out job/${index}`);
  renameSync(join(cwd, "job"), join(cwd, "parts"));
  t.equal((await faultline("merge parts --out merged")).status, 0);
  const results = ({ counts, runs }: RunSummary): unknown => [
    counts,
    runs.map((run) => run.verdict),
  ];
  t.strictSame(results(summaryIn("merged")), results(summaryIn("whole")));
  t.ok(
    summaryIn("merged").runs.every(({ record }) => existsSync(record)),
    "moved runs are found",
  );

  const second = read("parts/2/summary-2-of-2.json");
  writeFileSync(join(cwd, "cut.json"), second.slice(0, 200));
  writeFileSync(join(cwd, "edited.json"), second.replace('"seed": 1', '"seed": 2'));
  await faultline(`${RUN} --shard 2/2 --seed 9 --out other`);
  for (const [files, problem] of Object.entries({
    "parts/1": /shard 2\/2 is missing/,
    "parts parts/1": /shard 1\/2 is repeated.*2 passed/s,
    "parts/1 cut.json": /cut\.json\s+is\s+damaged/,
    "parts/1 edited.json": /edited\.json is damaged/,
    "parts/1 other": /other\/summary-2-of-2\.json is left out/,
  })) {
    t.match(await faultline(`merge ${files}`), { status: 2, out: problem }, files);
  }
});

await t.test("the shards of `sim` merge into one case for each seed", async (t) => {
  for (const index of [1, 2])
    await faultline(`sim --seeds 1..3 --jobs 1 --shard ${index}/2 --out sim`);
  t.equal((await faultline("merge sim --reporter tap:sim.tap")).status, 0);
  t.same(read("sim.tap").match(/seed \d+/g), ["seed 1", "seed 2", "seed 3"]);
});

await t.test("every seed is in exactly one shard", async (t) => {
  const holds = fc.property(fc.integer({ min: 1, max: 20 }), fc.nat(50), (count, more) => {
    const seeds = Array.from({ length: count + more }, (_, offset) => 7 + offset);
    const shards = Array.from({ length: count }, (_, offset) => ({ index: offset + 1, count }));
    const dealt = shards.flatMap((shard) => shardOfRuns(seeds, shard)).sort((a, b) => a - b);
    const ranged = shards
      .map((shard) => shardOfSeeds({ first: 7, last: 6 + seeds.length }, shard))
      .flatMap(({ first, last }) => seeds.filter((seed) => seed >= first && seed <= last));
    return dealt.join() === seeds.join() && ranged.join() === seeds.join();
  });
  t.doesNotThrow(() => fc.assert(holds, { seed: 1 }));
});

await t.test("bad input is refused before any run starts", async (t) => {
  writeFileSync(join(cwd, "twin.yaml"), read("mine/one.yaml"));
  for (const [line, message] of Object.entries({
    run: /name a scenario, or use --all/,
    [`${RUN} nothing/*`]: /no scenario matches/,
    [`${RUN} twin.yaml`]: /both named one/,
    [`${RUN} --shard 3/2`]: /as in 2\/4/,
    [`${RUN} --shard 1/3`]: /more shards \(3\) than runs \(2\)/,
    [`${RUN} --reporter xml`]: /one of junit/,
    [`${RUN} --reporter junit:mine`]: /it is a folder/,
    [`${RUN} --reporter junit:x --reporter csv:x`]: /the junit report goes there/,
    [`${RUN} --baseline none.json`]: /none\.json: no such file/,
    [`${RUN} --baseline whole/runs/latest/verdict.json`]: /is not a run summary/,
    [`${RUN} --max-downtime soon`]: /such as 500ms/,
    [`${RUN} --min-availability 99`]: /such as 99\.9%/,
    "merge mine": /found no shard/,
  })) {
    t.match(await faultline(`${line} --out refused`), { status: 4, err: message }, line);
  }
  t.notOk(existsSync(join(cwd, "refused/runs")));
});
