/** Serializes the documents, history lines and events of a run folder with a fixed key order. */

import { unreachable } from "../support/errors.ts";
import { EVENTS_SCHEMA } from "./schemas.ts";
import type { HistoryLine, RunEvent } from "./types.ts";

/**
 * Order of known keys in all files of a run folder. Other keys follow in lexical order. Equal
 * values therefore serialize to equal bytes, regardless of the order in which fields were set.
 */
const KEY_ORDER = [
  "schema",
  "type",
  "at",
  "source",
  "what",
  "verdict",
  "scenario",
  "name",
  "why",
  "seed",
  "bed",
  "level",
  "proxy",
  "commit",
  "fault",
  "target",
  "state",
  "interruptionMs",
  "measuredMs",
  "resolutionMs",
  "silentMs",
  "stages",
  "detectMs",
  "arbitrateMs",
  "startMs",
  "loadMs",
  "mountMs",
  "osBootMs",
  "recoverMs",
  "serveMs",
  "redundantMs",
  "otherGaps",
  "checks",
  "recovery",
  "operations",
  "ok",
  "fail",
  "info",
  "lost",
  "divergence",
  "availability",
  "replay",
  "broken",
] as const;

const RANK: ReadonlyMap<string, number> = new Map(KEY_ORDER.map((key, rank) => [key, rank]));

/** JSON with keys in a fixed order, at every depth. `indent` 0: one line. */
export function canonicalJson(value: unknown, indent = 0): string {
  return JSON.stringify(ordered(value), null, indent);
}

/** One line of `history.ndjson`, without the line end. */
export function encodeHistoryLine(line: HistoryLine): string {
  switch (line.type) {
    case "header": {
      const { type, schema, scenario, seed } = line;
      return JSON.stringify({ type, schema, scenario, seed });
    }
    case "phase": {
      const { type, at, phase } = line;
      return JSON.stringify({ type, at, phase });
    }
    case "lag": {
      const { type, at, lagUs } = line;
      return JSON.stringify({ type, at, lagUs });
    }
    case "invoke": {
      // An absent field stays absent.
      const { type, at, process, op, f, key, value, expected, role, site, vm, workload } = line;
      return JSON.stringify({
        type,
        at,
        process,
        op,
        workload,
        f,
        key,
        value,
        expected,
        role,
        site,
        vm,
        node: line.node,
        isRetry: line.isRetry,
      });
    }
    case "ok": {
      const { type, at, process, op, workload, value, details } = line;
      return JSON.stringify({ type, at, process, op, workload, value, details });
    }
    case "fail":
    case "info": {
      const { type, at, process, op, error, body, details } = line;
      return JSON.stringify({ type, at, process, op, error, body, details });
    }
    default:
      return unreachable(line);
  }
}

/** One line of `events.ndjson`, without the line end. The first has the file's version. */
export function encodeEvent(event: RunEvent, index: number): string {
  return canonicalJson(index === 0 ? { ...event, schema: EVENTS_SCHEMA } : event);
}

function ordered(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(ordered);
  if (typeof value !== "object" || value === null) return value;
  const entries = Object.entries(value).sort(([left], [right]) => compareKeys(left, right));
  return Object.fromEntries(entries.map(([key, field]) => [key, ordered(field)]));
}

function compareKeys(left: string, right: string): number {
  const byRank = (RANK.get(left) ?? RANK.size) - (RANK.get(right) ?? RANK.size);
  if (byRank !== 0) return byRank;
  return left < right ? -1 : 1;
}
