/**
 * Turns the clients' history into rows of `faultline trace`: failed and indeterminate operations,
 * phases, and downtime. Downtime is a gap in the acknowledgements of the probe. The baseline phase,
 * `calm`, is the load before the first fault.
 */

import { phaseStart } from "../../harness/check/shared/operations.ts";
import { linesOfVm } from "../../harness/record/by-vm.ts";
import type { HistoryEvent, HistoryLine, Micros } from "../../harness/record/types.ts";
import { ms } from "./recorded.ts";
import type { Description } from "./words.ts";

export interface HistoryEntry extends Description {
  readonly at: Micros;
  /** In `history.ndjson`, from 1. */
  readonly line: number;
  readonly what: "phase" | "lag" | "fail" | "info" | "unfinished" | "interrupted" | "served-again";
  /** The switch of the client's site; null if there is only one or the entry concerns no site. */
  readonly site: string | null;
}

/**
 * A gap counts as downtime above this multiple of the longest baseline gap, as in the verdict's
 * `otherGaps`.
 */
const GAP_FACTOR = 5;
/** Gap threshold in microseconds for a run without a baseline phase. */
const GAP_DEFAULT = 100_000;

type Invoke = Extract<HistoryEvent, { type: "invoke" }>;

interface Numbered<Line> {
  readonly line: number;
  readonly value: Line;
}

/**
 * Returns the entries in no particular order.
 * @param until the end of the fault phase, after which clients are stalled on purpose; Infinity if
 * the record lacks it
 */
export function historyEntries(
  lines: readonly HistoryLine[],
  until: Micros,
  vm: string | null = null,
): readonly HistoryEntry[] {
  // Replies of another VM must not hide this one's downtime. Line numbers stay those of the file.
  const kept = new Set(vm === null ? lines : linesOfVm(lines, vm));
  const own = [...kept];
  const numbers = lines.flatMap((line, index) => (kept.has(line) ? index + 1 : []));
  return [...lineEntries(own), ...probeEntries(own, until)].map((entry) => ({
    ...entry,
    line: numbers[entry.line - 1] ?? entry.line,
  }));
}

function lineEntries(lines: readonly HistoryLine[]): readonly HistoryEntry[] {
  const open = new Map<number, Numbered<Invoke>>();
  const entries: HistoryEntry[] = [];
  for (const [index, value] of lines.entries()) {
    const line = index + 1;
    if (value.type === "invoke") open.set(value.op, { line, value });
    if (value.type === "header" || value.type === "invoke") continue;
    const { at } = value;
    if (value.type === "phase") {
      const text = `clients: phase ${value.phase}`;
      entries.push({ at, line, what: "phase", site: null, text, mark: null });
    } else if (value.type === "lag") {
      const text = `clients: event loop late by ${ms(value.lagUs)} ms`;
      entries.push({ at, line, what: "lag", site: null, text, mark: null });
    } else {
      const invoke = open.get(value.op)?.value;
      open.delete(value.op);
      if (value.type === "ok") continue;
      const { type: what, error } = value;
      const after = invoke === undefined ? "" : ` after ${ms(at - invoke.at)} ms`;
      const operation = nameOfOperation(invoke, value);
      const text = `${operation}: ${what}, ${error}${after}, client ${value.process}`;
      entries.push({ at, line, what, site: invoke?.site ?? null, text, mark: "trouble" });
    }
  }
  for (const { line, value } of open.values()) {
    const text = `${nameOfOperation(value, value)}: no result recorded, client ${value.process}`;
    const { at, site = null } = value;
    entries.push({ at, line, what: "unfinished", site, text, mark: "trouble" });
  }
  return entries;
}

function nameOfOperation(invoke: Invoke | undefined, { op }: { readonly op: number }): string {
  if (invoke === undefined) return `operation ${op}`;
  const { role, f, key, node } = invoke;
  return `${role} ${f} ${key}${node === undefined ? "" : ` on ${node}`}`;
}

type Ack = Numbered<{ readonly at: Micros }>;

interface Acks {
  /** Acknowledged probe writes, in completion order. */
  readonly acks: Ack[];
  /** When the probe invoked its last write. */
  lastAt: Micros;
}

/** Uses all acknowledgements, whereas the verdict counts only the writes that were read back. */
function probeEntries(lines: readonly HistoryLine[], until: Micros): readonly HistoryEntry[] {
  const calm = phaseStart(lines, "calm");
  const fault = phaseStart(lines, "fault");
  return [...probesIn(lines)].flatMap(([site, { acks, lastAt }]) => {
    const isCalm = (at: Micros): boolean => calm !== null && at >= calm && at < (fault ?? lastAt);
    const gaps = acks.flatMap((from, index) => {
      const to = acks[index + 1];
      return to === undefined ? [] : [{ from, to, span: to.value.at - from.value.at }];
    });
    const longest = gaps
      .filter(({ from, to }) => isCalm(from.value.at) && isCalm(to.value.at))
      .reduce((most, { span }) => Math.max(most, span), 0);
    const limit = longest === 0 ? GAP_DEFAULT : GAP_FACTOR * longest;
    const whose = site === null ? "probe" : `probe of ${site}`;
    const entry = (ack: Ack, what: HistoryEntry["what"], text: string): HistoryEntry => {
      const mark = what === "interrupted" ? "trouble" : null;
      return { at: ack.value.at, line: ack.line, what, site, mark, text: `${whose}: ${text}` };
    };
    const entries = gaps
      .filter(({ to, span }) => span > limit && to.value.at <= until)
      .flatMap(({ from, to, span }) => [
        entry(from, "interrupted", `last ok, none for ${ms(span)} ms`),
        entry(to, "served-again", `ok again after ${ms(span)} ms`),
      ]);
    const last = acks.findLast(({ value }) => value.at <= until);
    const end = Math.min(until, lastAt);
    if (last === undefined || end - last.value.at <= limit) return entries;
    return [...entries, entry(last, "interrupted", `last ok, none until ${ms(end)}`)];
  });
}

function probesIn(lines: readonly HistoryLine[]): ReadonlyMap<string | null, Acks> {
  const probes = new Map<string | null, Acks>();
  const sites = new Map<number, string | null>();
  for (const [index, value] of lines.entries()) {
    if (value.type === "invoke" && value.role === "probe" && value.f === "write") {
      const site = value.site ?? null;
      const known = probes.get(site) ?? { acks: [], lastAt: 0 };
      known.lastAt = value.at;
      probes.set(site, known);
      sites.set(value.op, site);
    } else if (value.type === "ok" && sites.has(value.op)) {
      const probe = probes.get(sites.get(value.op) ?? null);
      probe?.acks.push({ line: index + 1, value });
    }
  }
  for (const { acks } of probes.values()) acks.sort((one, two) => one.value.at - two.value.at);
  return probes;
}
