/**
 * Runs random plans of the profile `everything`. The manual keeps the latest campaign of
 * each level, and the next one starts after its last seed.
 */
import { readFileSync } from "node:fs";
import { cpus } from "node:os";
import * as v from "valibot";
import { readSection, writeSection } from "../bench/section.ts";
import { runFaultline } from "./run-faultline.ts";

const SECTION = "plans";
const LAST_SEED = 1_000_000;
const LEVELS = [2, 3] as const;
/** For seeds that were begun in time, and the second run of those that failed. */
const GRACE_MINUTES = 10;

const seedsSchema = v.array(v.object({ seed: v.number() }));

/** The fields of `faultline sim --json` that are used here. */
const documentSchema = v.object({
  level: v.picklist(LEVELS),
  commit: v.string(),
  first: v.number(),
  next: v.number(),
  failures: seedsSchema,
  broken: seedsSchema,
  unknown: seedsSchema,
  marksMissed: v.array(v.string()),
  speed: v.object({ simulatedHours: v.number(), tookSeconds: v.number() }),
});
export type PlansDocument = v.InferOutput<typeof documentSchema>;

interface PlansRow {
  readonly level: number;
  readonly first: number;
  readonly last: number;
  readonly bad: number;
  readonly line: string;
}

/** Level, first and last seed, and how many did not pass. */
const ROW = /^\| ([23]) \| (\d+)\.\.(\d+) \| (\d+) \|.*\|$/gm;

export function rowsOf(text: string): readonly PlansRow[] {
  return [...text.matchAll(ROW)].map(([line, level, first, last, bad]) => ({
    ...{ level: Number(level), first: Number(first), last: Number(last), bad: Number(bad) },
    line,
  }));
}

/** First seed behind all that ran at this level. */
export function nextSeed(rows: readonly PlansRow[], level: number): number {
  return 1 + Math.max(0, ...rows.filter((row) => row.level === level).map(({ last }) => last));
}

export function renderPlans(rows: readonly PlansRow[]): string {
  const latest = LEVELS.flatMap((level) => rows.findLast((row) => row.level === level) ?? []);
  return [
    "### Random plans",
    "",
    "The latest `npm run campaign -- --plans --level <level>` for each level, with profile `everything`.",
    "",
    "| Level | Seeds | Did not pass | Simulated | Took | Date | Commit | Machine | Notes |",
    "|---|---|---|---|---|---|---|---|---|",
    ...latest.map(({ line }) => line),
  ].join("\n");
}

export function rowOf(
  found: PlansDocument,
  of: { readonly date: string; readonly machine: string; readonly note?: string },
): PlansRow {
  const { level, first, next, speed, commit, marksMissed } = found;
  const last = next - 1;
  const bad = [...found.failures, ...found.broken, ...found.unknown].map(({ seed }) => seed);
  const unreached =
    marksMissed.length === 0 ? [] : [`coverage points not reached: ${marksMissed.length}`];
  const named = bad.length === 0 ? [] : [`seeds that did not pass: ${bad.join(", ")}`];
  const remarks = [...(of.note === undefined ? [] : [of.note]), ...named, ...unreached];
  const cells = [
    ...[level, `${first}..${last}`, bad.length, `${speed.simulatedHours.toFixed(0)} h`],
    `${(speed.tookSeconds / 60).toFixed(0)} min`,
    ...[of.date, commit.replace(/^(\w{7})\w*/, "$1"), of.machine, remarks.join("; ")],
  ];
  return { level, first, last, bad: bad.length, line: `| ${cells.join(" | ")} |` };
}

/**
 * @param result the output of a campaign that ran elsewhere; null runs one now
 * @returns whether every seed passed
 */
export async function runPlans(of: {
  readonly level: number;
  readonly minutes: number;
  readonly result: string | null;
  /** A remark for the table's row. */
  readonly note?: string;
}): Promise<boolean> {
  const rows = rowsOf(readSection(SECTION));
  const text =
    of.result === null
      ? await runSim(of, nextSeed(rows, of.level))
      : readFileSync(of.result, "utf8");
  const row = rowOf(v.parse(documentSchema, JSON.parse(text)), {
    date: new Date().toISOString().slice(0, 10),
    ...(of.note === undefined ? {} : { note: of.note }),
    machine: `${cpus().length} × ${cpus()[0]?.model ?? "unknown"}`,
  });
  const table = renderPlans([...rows, row]);
  writeSection(SECTION, table);
  process.stdout.write(`${table}\n`);
  return row.bad === 0;
}

async function runSim(
  of: { readonly level: number; readonly minutes: number },
  first: number,
): Promise<string> {
  const args = [
    ...["sim", "--level", String(of.level), "--seeds", `${first}..${LAST_SEED}`],
    ...["--time-limit", `${of.minutes}m`, "--keep-going"],
  ];
  const { stdout } = await runFaultline(args, of.minutes + GRACE_MINUTES);
  if (stdout !== "") return stdout;
  throw new Error("faultline sim ended with no document; its reason stands above");
}
