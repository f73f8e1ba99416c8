/**
 * Asks `faultline limits` many seeded questions. All outputs must show one table, and arithmetic
 * must confirm each yes, reach and condition in it. One client sends fixed requests on a clean link,
 * so the true latency is known in both placements.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { forkRandom } from "../../../../../harness/workload/random/forked-random.ts";
import type { Findings, Row } from "../../../../../reports/limits/curves.ts";
import { sized } from "../../../../support/size.ts";
import { commandHere } from "../../../cli/here.ts";

interface World {
  readonly reads: number;
  readonly writes: number;
  /** Undefined: 1 to 10 ms. */
  readonly flushMs: number | undefined;
  readonly kilometres: readonly number[];
  readonly levels: string;
}

interface Goal {
  readonly kind: "request" | "throughput" | "downtime";
  /** The longest mean request or downtime that meets it. */
  readonly ms: number;
}

/** What a row's condition grants. The rest stays at its worst. */
interface Granted {
  readonly moves?: boolean;
  readonly flushMs?: number | undefined;
  readonly operationMs?: number | undefined;
  readonly baseMs?: number | undefined;
  readonly bootMs?: number | undefined;
}

const SHAPES = [
  { distances: 3, levels: "2,3", flushMs: 2 },
  { distances: 1, levels: "2", flushMs: undefined },
  { distances: 2, levels: "3", flushMs: undefined },
] as const;
const SEEDS = sized({ small: [1], full: [1, 2, 3] });
const QUESTIONS = 16;
const MS_PER_KM = 0.0147;
/** The simulator's order of events moves a time by a few microseconds. */
const TOLERANCE_MS = 0.05;

function flagsOf({ reads, writes, flushMs, kilometres, levels }: World): string[] {
  const flush = flushMs === undefined ? "" : ` --flush ${flushMs}ms`;
  const load = `--request ${reads}reads+${writes}writes --samples 30 --points 2${flush}`;
  return `--bed sim --level ${levels} --distance ${kilometres.join()}km ${load}`.split(" ");
}

function objectiveOf({ kind, ms }: Goal): string {
  if (kind === "throughput") return `--objective=throughput@1>${(1_000 / ms).toFixed(4)}/s`;
  return `--objective=${kind === "request" ? "requestp50" : kind}<${ms.toFixed(2)}ms`;
}

function requestMs(world: World, { level, rttMs }: Pick<Row, "level" | "rttMs">, of: Granted) {
  const operations = world.reads + world.writes;
  const flushMs = of.flushMs ?? world.flushMs ?? 10;
  const baseMs = of.baseMs ?? operations * (of.operationMs ?? 1) + world.writes * flushMs;
  const trips = (level === 3 ? operations : world.writes) + (of.moves ? 0 : operations);
  return baseMs + trips * rttMs;
}

function grantedBy(headline: string): Granted {
  const time = (words: string): number | undefined => {
    const [, value, unit] = new RegExp(`${words} ([\\d.]+) (ms|s)`).exec(headline) ?? [];
    return value === undefined ? undefined : Number(value) * (unit === "s" ? 1_000 : 1);
  };
  return {
    moves: headline.includes("the application fails over"),
    flushMs: time("flush within"),
    operationMs: time("software takes under"),
    baseMs: time("request takes under"),
    bootMs: time("boots within"),
  };
}

async function answerTo(dir: string, flags: readonly string[]) {
  const { status, out } = await commandHere(dir, "limits", ...flags);
  const read = (file: string): string =>
    readFileSync(join(dir, ".faultline/limits/latest", file), "utf8");
  const document = JSON.parse(read("limits.json")) as Findings & { answer: string; folder: string };
  return { ...document, status, out, csv: read("limits.csv"), page: read("report.html") };
}

type Answered = Awaited<ReturnType<typeof answerTo>>;

function checkOutputs(t: Test, { table, curves, status, out, csv, page }: Answered, name: string) {
  const [head = [], ...lines] = csv
    .trimEnd()
    .split("\r\n")
    .map((line) => [...line.matchAll(/(?:^|,)(?:"([^"]*)"|([^,]*))/g)].map(([, a, b]) => a ?? b));
  const fields = ["level", "set_rtt_ms", "answer", "headline", "spare"];
  const ofCsv = lines.map((line) => fields.map((field) => line[head.indexOf(field)]).join("|"));
  const ofRows = table.map((row) =>
    [row.level, row.rttMs, row.answer, row.headline, row.spare].join("|"),
  );
  const ofCurves = curves.flatMap(({ level, points, decision }) =>
    points.map(({ setRttMs, answer }) => [level, setRttMs, decision?.answer ?? answer].join("|")),
  );
  const shown = page.includes('class="rows"')
    ? [...page.matchAll(/class="badge \w+">([^<]*)/g)].map(([, text]) => text)
    : [/<h1>.*?: ([^<]*)/.exec(page)?.[1]];
  const printed = table.length > 1 ? answerColumnOf(out) : [/: (.*)/s.exec(out)?.[1]];
  const begin = (texts: readonly (string | undefined)[]): boolean[] =>
    table.map(
      ({ headline }, at) => texts[at]?.replaceAll(/\s+/g, " ").startsWith(headline) === true,
    );
  t.same(
    {
      csv: ofCsv.toSorted(),
      curves: ofCurves.toSorted(),
      page: begin(shown),
      terminal: begin(printed),
      status,
      fits: out.split("\n").every(({ length }) => length <= 80),
    },
    {
      csv: ofRows.toSorted(),
      curves: table.map(({ level, rttMs, answer }) => [level, rttMs, answer].join("|")).toSorted(),
      page: table.map(() => true),
      terminal: table.map(() => true),
      status: table.some(({ answer }) => answer === "undecided") ? 2 : 0,
      fits: true,
    },
    `all outputs agree: ${name}`,
    { out },
  );
}

/** The last cell of each row of the table that opens the output. */
function answerColumnOf(out: string): string[] {
  const [head = "", ...lines] = out.split("\n");
  const from = head.indexOf("answer");
  const cells: string[] = [];
  for (const line of lines) {
    if (/^\d/.test(line)) cells.push(line.slice(from));
    else if (line.startsWith(" ")) cells.push(`${cells.pop()} ${line.trim()}`);
    else break;
  }
  return cells;
}

/** What arithmetic has against a row. Empty if it is right. */
function errorsOf(row: Row, world: World, goals: readonly Goal[], { curves }: Answered): string[] {
  const curve = curves.find(({ level }) => level === row.level);
  const downtimeMs = curve?.points.find(({ setRttMs }) => setRttMs === row.rttMs)?.downtimeMs;
  const excessOf = (granted: Granted, rttMs = row.rttMs): number => {
    const bootMs = row.level === 3 ? 0 : (granted.bootMs ?? Infinity);
    const ms = requestMs(world, { ...row, rttMs }, granted);
    return Math.max(
      ...goals.map(
        (goal) => (goal.kind === "downtime" ? Number(downtimeMs) + bootMs : ms) - goal.ms,
      ),
    );
  };
  const misses = (granted: Granted, rttMs?: number) => !(excessOf(granted, rttMs) < TOLERANCE_MS);
  const reachMs = curve?.decision?.holdsUpToRttMs ?? row.rttMs;
  const isLocated = reachMs > row.rttMs && !curve?.isLimitFarther;
  const isYes = row.answer === "yes";
  const fastest = { bootMs: 0, flushMs: world.flushMs ?? 0, operationMs: 0 };
  const errors = {
    "a yes misses": isYes && misses({}),
    "a yes misses at its reach": isYes && misses({}, reachMs),
    "a yes holds beyond its limit": isYes && isLocated && !misses({}, 1.05 * reachMs),
    "a yes hides its route": row.headline === "yes" && misses({}, 2 * row.rttMs),
    "a condition is not enough": row.condition !== undefined && misses(grantedBy(row.condition)),
    "a no is met": row.answer === "no" && excessOf(fastest) < -TOLERANCE_MS,
  };
  return Object.entries(errors).flatMap(([error, isFound]) => (isFound ? error : []));
}

/** The same question about the row alone, with what its condition asks for as flags. */
function flagsThatMeet(row: Row, world: World): string[] {
  const granted = grantedBy(row.headline);
  const { flushMs = world.flushMs, bootMs, operationMs, baseMs } = granted;
  const kilometres = [Math.round(row.rttMs / MS_PER_KM)];
  const statedMs = requestMs(world, { level: 2, rttMs: 0 }, granted) - 0.002;
  return [
    ...flagsOf({ ...world, flushMs, kilometres, levels: String(row.level) }),
    ...(bootMs === undefined ? [] : [`--boot-ms=${bootMs}ms`]),
    ...((operationMs ?? baseMs) === undefined ? [] : [`--base-latency=${statedMs.toFixed(3)}ms`]),
  ];
}

const seen = new Set<string>();

for (const [seed, shape] of SEEDS.flatMap((own) => SHAPES.map((each) => [own, each] as const))) {
  const random = forkRandom(seed, `limits of ${shape.distances}`);
  const world: World = {
    ...shape,
    reads: 1 + random.below(4),
    writes: 1 + random.below(2),
    kilometres: Array.from(
      { length: shape.distances },
      (_, at) => (30 + random.below(40)) * 3 ** at,
    ),
  };
  await t.test(flagsOf(world).join(" "), async (t) => {
    const dir = t.testdir({});
    const first = await answerTo(dir, [...flagsOf(world), "--objective=requestp50<1s"]);
    for (let question = 0; question < QUESTIONS; question += 1) {
      // A bound near one of the times that can decide.
      const near = first.table[random.below(first.table.length)] ?? { level: 2, rttMs: 0 };
      const flushMs = world.flushMs ?? [0.2, 5, 10][random.below(3)];
      const ms = requestMs(world, near, { moves: random.below(2) === 0, flushMs });
      const kind = random.below(4) === 0 ? "throughput" : "request";
      const goals: Goal[] = [
        { kind, ms: Number(((ms * (70 + random.below(80))) / 100).toFixed(2)) },
      ];
      if (question % 4 === 0) goals.push({ kind: "downtime", ms: 1_000 * (2 + random.below(28)) });
      const objectives = goals.map(objectiveOf);
      const answered = await answerTo(dir, ["--from", first.folder, ...objectives]);
      checkOutputs(t, answered, objectives.join(" "));
      const errors = answered.table.flatMap((row) => errorsOf(row, world, goals, answered));
      t.same(errors, [], "arithmetic agrees", { out: answered.out });
      const forged = answered.table
        .filter(({ spare }) => Number(spare) < -1)
        .map((row) => errorsOf({ ...row, answer: "yes" }, world, goals, answered));
      t.notOk(
        forged.some((own) => !own.includes("a yes misses")),
        "and rejects a forged yes",
      );
      for (const row of answered.table) {
        const form = row.headline.replaceAll(/[\d.]+ m?s/g, "X");
        const isNew = !seen.has(form);
        seen.add(form);
        if (!isNew || !form.includes("X")) continue;
        // No flag moves the application, so that part of a condition may remain.
        const { table, out } = await answerTo(dir, [...flagsThatMeet(row, world), ...objectives]);
        const rest = grantedBy(row.headline).moves
          ? /^yes( if the app[a-z ]+| on .*)?$/
          : /^yes( on|$)/;
        t.match(table[0]?.headline, rest, `typed in: ${row.headline}`, { out });
      }
    }
  });
}

await t.test("the questions reach every kind of answer", async (t) => {
  for (const form of [
    /^yes$/,
    /^yes on the assumed route$/,
    /^no$/,
    /^yes if the application/,
    /flush within X/,
    /boots within X/,
    /^no, unless .* X/,
  ])
    t.ok(
      [...seen].some((headline) => form.test(headline)),
      String(form),
      { seen: [...seen] },
    );
});
