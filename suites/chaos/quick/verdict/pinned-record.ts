/** Reads a pinned record, applies a case's edits to it, and prints the verdict that it gets now. */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { gunzipSync } from "node:zlib";
import { type Recheck, recheckRun } from "../../../../chaos/run/recheck.ts";
import { compareWithBaseline } from "../../../../chaos/uses/ci/baseline.ts";
import { canonicalJson } from "../../../../harness/record/json.ts";
import { RUN_FILES } from "../../../../harness/record/run-folder.ts";
import type { HistoryLine, RunEvent, VerdictDocument } from "../../../../harness/record/types.ts";
import type { RunEntry } from "../../../../reports/ci/summary.ts";
import { findingsIn } from "../../../../reports/model/service-table.ts";
import { audited } from "../../run/audited.ts";

export const PINNED = resolve("suites/chaos/quick/verdict/pinned");

interface Pinned {
  readonly plan: { readonly topology?: object; readonly steps?: readonly object[] };
  readonly lines: readonly HistoryLine[];
  readonly events: readonly RunEvent[];
  /** Follows the history's last line. */
  readonly tail?: string;
  /** The stored verdict of a request file's run, whose data checks are taken over. */
  readonly verdict?: string | undefined;
}

type Edit = (record: Pinned, rest: string) => Partial<Pinned> | Promise<Partial<Pinned>>;

/** By the first word of a case's line. Each gets the rest of that line. */
const EDITS: Readonly<Record<string, Edit>> = {
  plan: ({ plan }, fields) => ({ plan: { ...plan, ...(JSON.parse(fields) as object) } }),
  topology: ({ plan }, fields) => ({
    plan: { ...plan, topology: { ...plan.topology, ...(JSON.parse(fields) as object) } },
  }),
  steps: ({ plan }, fields) => {
    const steps = plan.steps?.map((step) => ({ ...step, ...(JSON.parse(fields) as object) })) ?? [];
    return { plan: { ...plan, steps } };
  },
  event: ({ events }, fields) => {
    const event = { at: 0, source: "harness", ...(JSON.parse(fields) as object) } as RunEvent;
    return { events: [...events, event] };
  },
  /** Leaves out the events of this name. */
  drop: ({ events }, name) => ({ events: events.filter(({ what }) => what !== name.trim()) }),
  "empty-read-back": ({ lines }) => {
    const reads = new Set(
      lines.flatMap((line) => (line.type === "invoke" && line.role === "readback" ? line.op : [])),
    );
    return {
      lines: lines.map((line) =>
        line.type === "ok" && reads.has(line.op) ? { ...line, value: null } : line,
      ),
    };
  },
  /** Leaves out the repeated reads of the read-back. */
  "read-back-once": ({ lines }) => {
    const keys = new Set<unknown>();
    const repeats = new Set<number>();
    for (const line of lines) {
      if (line.type !== "invoke" || line.role !== "readback") continue;
      if (keys.has(line.key)) repeats.add(line.op);
      keys.add(line.key);
    }
    return { lines: lines.filter((line) => !("op" in line && repeats.has(line.op))) };
  },
  /** A record has an audit's result but no disks, so this audits two that differ in block 7. */
  audit: async ({ events }, fields) => {
    const { dirty, isRedundant } = JSON.parse(fields) as { dirty: number[]; isRedundant: boolean };
    const result = await audited(dirty, isRedundant);
    const first = events.find(({ what }) => what === "audit");
    return { events: events.map((event) => (event === first ? { ...event, ...result } : event)) };
  },
  "refuse-everything": ({ lines }) => ({
    lines: lines.map((line) =>
      line.type === "ok"
        ? { type: "fail", at: line.at, process: line.process, op: line.op, error: "REFUSED" }
        : line,
    ),
  }),
  /** Each operation that fails after the first fault gets this error. */
  "refuse-after-fault": ({ lines, events }, error) => {
    const faultAt = events.find(({ what }) => what === "fault")?.at ?? 0;
    return {
      lines: lines.map((line) =>
        "error" in line && line.at > faultAt
          ? { type: "fail", at: line.at, process: line.process, op: line.op, error: error.trim() }
          : line,
      ),
    };
  },
  /** Each operation that is sent between these two instants fails with status 500 at once. */
  errors: ({ lines }, period) => {
    const [from = 0, to = 0] = period.trim().split(" ").map(Number);
    const sent = new Map(
      lines.flatMap((line) =>
        line.type === "invoke" && line.at >= from && line.at < to
          ? [[line.op, line.at] as const]
          : [],
      ),
    );
    const edited = lines.map((line): HistoryLine => {
      const at = line.type === "ok" ? sent.get(line.op) : undefined;
      return at === undefined || line.type !== "ok"
        ? line
        : { type: "info", at: at + 1, process: line.process, op: line.op, error: "status 500" };
    });
    const atOf = (line: HistoryLine): number => ("at" in line ? line.at : -1);
    return { lines: edited.sort((left, right) => atOf(left) - atOf(right)) };
  },
  /** One reply, soon after the last heal, becomes a status 429. */
  "limit-once": ({ lines, events }) => {
    const healedAt = events.findLast(({ what }) => what === "fault")?.at ?? 0;
    const reply = lines.find((line) => line.type === "ok" && line.at > healedAt + 300_000);
    return {
      lines: lines.map((line) =>
        line === reply && line.type === "ok"
          ? { ...line, type: "info", error: "status 429" }
          : line,
      ),
    };
  },
  "never-converge": ({ events }) => ({
    events: events.map((event) =>
      event.what === "converged" ? { ...event, what: "not-converged" } : event,
    ),
  }),
  interrupt: ({ lines }) => ({
    lines: lines.filter((line) => line.type !== "phase" || line.phase !== "end"),
  }),
  "without-verdict": () => ({ verdict: undefined }),
  truncate: () => ({ tail: '{"type":"inv' }),
  /** Changes nothing: it names a figure to print, by its path in the verdict. */
  show: () => ({}),
  /** Changes nothing: it prints whether the reason of a check has this text. */
  says: () => ({}),
  /** Changes nothing: it names the pinned record to compare with, as `--baseline` does. */
  baseline: () => ({}),
  /** Changes nothing: it names the pinned record of a repeat. Any further repeat is interrupted. */
  repeat: () => ({}),
};

/** @param name of a pinned record, or the absolute path of another gzipped one */
export function readPinned(name: string): Pinned {
  const read = (file: string): string =>
    gunzipSync(readFileSync(resolve(PINNED, name, `${file}.gz`))).toString();
  const linesOf = (file: string): unknown =>
    JSON.parse(`[${read(file).trim().split("\n").join()}]`);
  const plan = read(RUN_FILES.plan);
  const hasVerdict = existsSync(resolve(PINNED, name, `${RUN_FILES.verdict}.gz`));
  return {
    verdict: hasVerdict && plan.includes('.http"') ? read(RUN_FILES.verdict) : undefined,
    plan: JSON.parse(plan) as object,
    lines: linesOf(RUN_FILES.history) as HistoryLine[],
    events: linesOf(RUN_FILES.events) as RunEvent[],
  };
}

/** Checks the edited record in the folder `scratch`, as `faultline check` does. */
export async function verdictOf(
  pinned: Pinned,
  commands: readonly string[],
  scratch: string,
): Promise<VerdictDocument> {
  let record = pinned;
  for (const command of commands) record = await edited(record, command);
  const { plan, lines, events, tail = "", verdict } = record;
  const ndjson = (all: readonly object[]): string =>
    all.map((line) => `${JSON.stringify(line)}\n`).join("");
  writeFileSync(join(scratch, RUN_FILES.plan), JSON.stringify(plan));
  writeFileSync(join(scratch, RUN_FILES.history), ndjson(lines) + tail);
  writeFileSync(join(scratch, RUN_FILES.events), ndjson(events));
  if (verdict === undefined) rmSync(join(scratch, RUN_FILES.verdict), { force: true });
  else writeFileSync(join(scratch, RUN_FILES.verdict), verdict);
  const run = recheckRun(scratch, scratch);
  // An edited record differs from its stored verdict on purpose.
  const alone: Recheck = { ...run, stored: null };
  return alone;
}

export async function resultOf(
  run: VerdictDocument,
  commands: readonly string[],
  scratch: string,
): Promise<string> {
  const paths = commands.flatMap((command) => /^show (.*)/.exec(command)?.[1] ?? []);
  const figures = paths.map((path) => `${path}: ${figureOf(run, path)}`);
  const said = commands
    .flatMap((command) => /^says (.*)/.exec(command)?.[1] ?? [])
    .map((text) => `said: ${run.checks.some(({ why }) => why.includes(text))}`);
  const compared = await comparisonOf(run, commands, scratch);
  return [...statusesOf(run), ...figures, ...said, ...compared].join("\n");
}

/** The records of the baseline and the repeats get the same edits. */
async function comparisonOf(
  run: VerdictDocument,
  commands: readonly string[],
  scratch: string,
): Promise<readonly string[]> {
  const [baseline] = commands.flatMap((command) => /^baseline (.*)/.exec(command)?.[1] ?? []);
  if (baseline === undefined) return [];
  const repeats = commands.flatMap((command) => /^repeat (.*)/.exec(command)?.[1] ?? []);
  const entryOf = (verdict: VerdictDocument): RunEntry => ({
    title: "",
    record: scratch,
    tookMs: 0,
    verdict,
  });
  const runsOf = async (name: string | undefined): Promise<readonly RunEntry[]> =>
    name === undefined ? [] : [entryOf(await verdictOf(readPinned(name), commands, scratch))];
  const before = { commit: "earlier", runs: await runsOf(baseline) };
  const { compared, regressions } = await compareWithBaseline([entryOf(run)], before, () =>
    runsOf(repeats.shift()),
  );
  return compared.map(() => `against the baseline: ${regressions[0]?.verdict ?? "pass"}`);
}

async function edited(record: Pinned, command: string): Promise<Pinned> {
  const [word = ""] = command.split(" ");
  const edit = EDITS[word];
  if (edit === undefined) throw new Error(`there is no edit "${word}"`);
  return { ...record, ...(await edit(record, command.slice(word.length))) };
}

/** Without passes and wording, so that a new check or a better sentence changes no pin. */
function statusesOf(run: VerdictDocument): readonly string[] {
  const gates = (run.gates ?? []).map((gate) => ({ ...gate, name: gate.gate, code: undefined }));
  const problems = [...run.checks, ...gates]
    .filter(({ verdict }) => verdict !== "pass")
    .map(({ name, verdict, code, excuse }) =>
      [`${name}:`, verdict, code, excuse].filter(Boolean).join(" "),
    );
  const findings = run.bed === "containers" ? findingsIn([run]) : [];
  return [run.verdict.toUpperCase(), ...problems, ...findings.map(({ title }) => title)];
}

function figureOf(run: VerdictDocument, path: string): string {
  let value: unknown = run;
  for (const field of path.split(".")) value = Reflect.get(Object(value) as object, field);
  return typeof value === "number" ? String(Number(value.toPrecision(3))) : JSON.stringify(value);
}

/** The whole verdict, with a line for each field and for each entry of a list. */
export function linesOfVerdict(run: VerdictDocument): readonly string[] {
  return Object.entries(run)
    .filter(([, value]) => value !== undefined)
    .sort(([left], [right]) => (left < right ? -1 : 1))
    .flatMap(([field, value]) => [value].flat().map((one) => `${field}: ${canonicalJson(one)}`));
}
