/** Random plans against injected bugs. Needs block devices, libfaketime, etcd and PostgreSQL. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { readEvents } from "../../../harness/record/reader.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import { BUGS } from "../../support/planted/bugs.ts";
import { ADAPTER, search } from "../../support/planted/search.ts";
import type { Bench } from "./bench.ts";
import { fact, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

/** Prints the peak memory of the command's process, in KiB. */
const PEAK =
  "data:text/javascript,process.on('exit',()=>console.error(process.resourceUsage().maxRSS))";

export async function plantedBugs(bench: Bench): Promise<readonly Row[]> {
  const tries = bench.count(1, 3);
  const rows: Row[] = [];
  let found = 0;
  for (const [bug, cause] of Object.entries(BUGS)) {
    const results: string[] = [];
    for (let index = 0; index < tries; index += 1) {
      bench.say(`${bug}, try ${index + 1}`);
      results.push(await timeToFind(bug, cause, 1 + 3 * index));
    }
    found += Number(3 * results.filter((it) => it.startsWith("after")).length >= 2 * tries);
    rows.push(fact(`Planted bug \`${bug}\``, results.join("; ")));
  }
  const aim = { target: "≥ 8, in two of three tries", isMet: found >= 8 };
  return [fact("Planted bugs found within 2 minutes", `${found} of 9`, aim), ...rows];
}

function timeToFind(bug: string, cause: RegExp, seed: number): Promise<string> {
  return withRecords(async (out) => {
    const flags = `--system ${ADAPTER} --option bug=${bug} --seeds ${seed}..${seed + 99} --minutes 2`;
    const { failures, why, verdict } = await search(flags, out);
    const [first] = failures;
    if (first === undefined) return `not found (${verdict})`;
    const ms = runsIn(out)
      .slice(0, first.seed - seed + 1)
      .reduce((sum, { tookMs }) => sum + tookMs, 0);
    return `after ${Math.round(ms / 1_000)} s, ${cause.test(why) ? "named" : "not named"}`;
  });
}

export async function finderCost(bench: Bench): Promise<readonly Row[]> {
  const rows: Row[] = [];
  const minutes = bench.count(4, 20);
  for (const [name, system] of Object.entries({
    "correct planted server": ADAPTER,
    etcd: "etcd",
    PostgreSQL: "postgres",
  })) {
    bench.say(`${minutes} minutes on ${name}`);
    rows.push(
      ...(await withRecords((out) => costOf(name, `--system ${system} --minutes ${minutes}`, out))),
    );
  }
  bench.say("growth with the minutes");
  const [short, long] = [await measure(bench.count(1, 2)), await measure(bench.count(10, 20))];
  const ratio = long.ms / short.ms;
  return [
    ...rows,
    fact("Ten times the minutes: time", `${ratio.toFixed(1)} ×`, {
      target: "≤ 12 ×",
      isMet: ratio <= 12,
    }),
    fact("Ten times the minutes: peak memory", `${short.mb} MB, then ${long.mb} MB`, {
      target: "< 1,000 MB",
      isMet: long.mb < 1_000,
    }),
  ];
}

async function costOf(name: string, flags: string, out: string): Promise<readonly Row[]> {
  const { verdict, seeds, why, faults = {}, speed } = await search(flags, out);
  const count = Object.values(faults).reduce<number>((sum, it) => sum + (Number(it) || 0), 0);
  const perMinute = (60 * count) / speed.tookSeconds;
  const checkingMs = runsIn(out).reduce((sum, run) => sum + run.tookMs - run.faultsEndMs, 0);
  const percent = checkingMs / (10 * speed.tookSeconds);
  // PostgreSQL takes one fault at a time, and copies a whole node after each failover.
  const density = name === "PostgreSQL" ? null : { target: "≥ 20", isMet: perMinute >= 20 };
  return [
    fact(`${name}: false alarms in ${seeds} seeds`, why || "none", {
      target: "none",
      isMet: verdict === "pass",
    }),
    fact(`${name}: faults a minute`, perMinute.toFixed(0), density),
    fact(`${name}: time to read back, compare, stop and check`, `${percent.toFixed(0)} %`, {
      target: "≤ 20 %",
      isMet: percent <= 20,
    }),
  ];
}

/** In the order in which they ran. */
function runsIn(out: string): readonly { readonly tookMs: number; readonly faultsEndMs: number }[] {
  const names = readdirSync(join(out, "runs")).filter((name) => name !== "latest");
  return names.sort().map((name) => {
    const path = (file: string): string => join(out, "runs", name, file);
    const { tookMs } = JSON.parse(readFileSync(path(RUN_FILES.environment), "utf8")) as {
      tookMs: number;
    };
    const end = readEvents(path(RUN_FILES.events)).lines.find(({ what }) =>
      what.endsWith("converged"),
    );
    return { tookMs, faultsEndMs: (end?.at ?? 0) / 1_000 };
  });
}

function measure(minutes: number): Promise<{ readonly ms: number; readonly mb: number }> {
  return withRecords(async (out) => {
    const words = `run swarm/everything --system ${ADAPTER} --minutes ${minutes} --jobs 1 --out ${out}`;
    const args = ["--import", PEAK, "dist/chaos/cli/main.js", ...words.split(" ")];
    const { durationMs, stderr } = await execa(process.execPath, args, { reject: false });
    return { ms: durationMs, mb: Math.round(Number(stderr.split("\n").at(-1)) / 1_000) };
  });
}
