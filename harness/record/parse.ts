/**
 * Validates the parsed lines of `history.ndjson` and `events.ndjson`. An invalid line yields a
 * reason, to which the caller adds the file and line number.
 *
 * The checks are plain code, since valibot made `check` of 200,000 operations take 15% longer.
 */

import * as v from "valibot";
import { asRunEvent } from "./events.ts";
import { requestDetailsSchema } from "./request-schema.ts";
import type {
  HistoryEvent,
  HistoryLine,
  HistoryPhase,
  Json,
  OperationName,
  RunEvent,
} from "./types.ts";

export type Parsed<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly why: string };

export type Fields = Readonly<Record<string, unknown>>;
type Role = Extract<HistoryEvent, { type: "invoke" }>["role"];

const OPERATIONS = {
  read: true,
  write: true,
  cas: true,
  append: true,
  list: true,
  delete: true,
  ping: true,
} as const satisfies Record<OperationName, true>;

const ROLES = { probe: true, load: true, readback: true } as const satisfies Record<Role, true>;

const PHASES = {
  "warm-up": true,
  calm: true,
  fault: true,
  "final-reads": true,
  end: true,
} as const satisfies Record<HistoryPhase["phase"], true>;

const BAD_DETAILS = '"details" must be those of a request file (docs/reference/record.md)';

/** A line of today's format. The lines of a file go through `HistoryDoor` instead. */
export function parseHistoryLine(value: unknown): Parsed<HistoryLine> {
  if (!isFields(value)) return wrong("expected an object");
  const type = value["type"];
  if (type === "header") return parseHeader(value);
  const at = value["at"];
  if (!isCount(at)) return wrong('"at" must be an integer, 0 or more (microseconds)');
  switch (type) {
    case "phase": {
      const phase = value["phase"];
      if (!isOneOf(PHASES, phase)) return wrong(`"phase" must be one of ${names(PHASES)}`);
      return right({ type, at, phase });
    }
    case "lag": {
      const lagUs = value["lagUs"];
      if (!isCount(lagUs)) return wrong('"lagUs" must be an integer, 0 or more (microseconds)');
      return right({ type, at, lagUs });
    }
    case "invoke":
    case "ok":
    case "fail":
    case "info":
      return parseOperation(value, type, at);
    default:
      return wrong('"type" must be one of header, phase, lag, invoke, ok, fail, info');
  }
}

export function parseEvent(value: unknown): Parsed<RunEvent> {
  if (!isFields(value)) return wrong("expected an object");
  const { at, source, what } = value;
  if (!isCount(at)) return wrong('"at" must be an integer, 0 or more (microseconds)');
  if (typeof source !== "string") return wrong('"source" must be a string');
  if (typeof what !== "string") return wrong('"what" must be a string');
  return right(asRunEvent({ ...value, at, source, what }));
}

export function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function parseHeader(fields: Fields): Parsed<HistoryLine> {
  const { schema, scenario, seed } = fields;
  if (typeof schema !== "number") return wrong('"schema" must be a number');
  if (typeof scenario !== "string") return wrong('"scenario" must be a string');
  if (typeof seed !== "number") return wrong('"seed" must be a number');
  return right({ type: "header", schema, scenario, seed });
}

function parseOperation(
  fields: Fields,
  type: HistoryEvent["type"],
  at: number,
): Parsed<HistoryLine> {
  const { process, op, value, error, workload, body, details } = fields;
  if (!isCount(process)) return wrong('"process" must be an integer, 0 or more');
  if (!isCount(op)) return wrong('"op" must be an integer, 0 or more');
  if (type === "invoke") return parseInvoke(fields, { at, process, op });
  if (details !== undefined && !v.is(requestDetailsSchema, details)) return wrong(BAD_DETAILS);
  const common = { at, process, op, ...(details !== undefined && { details }) };
  if (type === "ok") {
    const line = { type, ...common, value: (value ?? null) as Json };
    if (typeof workload === "string") return right({ ...line, workload });
    if (isKeyValueResult(line.value)) return right(line);
    return wrong('"value" must be a string, null or an array of strings');
  }
  if (typeof error !== "string") return wrong('"error" must be a string');
  return right({ type, ...common, error, ...(typeof body === "string" && { body }) });
}

function parseInvoke(
  fields: Fields,
  common: { readonly at: number; readonly process: number; readonly op: number },
): Parsed<HistoryLine> {
  const { f, key, expected, site, vm, node, workload } = fields;
  const value = fields["value"] ?? null;
  const role = fields["role"] ?? "load";
  if (typeof key !== "string") return wrong('"key" must be a string');
  if (!isOneOf(ROLES, role)) return wrong(`"role" must be one of ${names(ROLES)}`);
  if (site !== undefined && typeof site !== "string") return wrong('"site" must be a string');
  if (vm !== undefined && typeof vm !== "string") return wrong('"vm" must be a string');
  if (node !== undefined && typeof node !== "string") return wrong('"node" must be a string');
  const labels = {
    ...(site === undefined ? {} : { site }),
    ...(vm === undefined ? {} : { vm }),
    ...(node === undefined ? {} : { node }),
  };
  if (typeof workload === "string") {
    if (typeof f !== "string") return wrong('"f" must be a string');
    const { isWrite } = fields;
    const declared = typeof isWrite === "boolean" && { isWrite };
    const call = { f, key, value: value as Json, role, workload, ...declared };
    return right({ type: "invoke", ...common, ...call, ...labels });
  }
  if (!isOneOf(OPERATIONS, f)) return wrong(`"f" must be one of ${names(OPERATIONS)}`);
  if (value !== null && typeof value !== "string") return wrong('"value" must be a string or null');
  if (value === null && (f === "write" || f === "append" || f === "cas")) {
    return wrong(`"value" of a ${f} must be a string`);
  }
  const retry = fields["isRetry"] === true && ({ isRetry: true } as const);
  const placed = { type: "invoke", ...common, f, key, value, role, ...retry, ...labels } as const;
  if (f !== "cas") return right(placed);
  if (expected !== null && typeof expected !== "string") {
    return wrong('"expected" of a cas must be a string or null');
  }
  return right({ ...placed, expected });
}

function isOneOf<Name extends string>(table: Record<Name, true>, value: unknown): value is Name {
  return typeof value === "string" && Object.hasOwn(table, value);
}

function names(table: Readonly<Record<string, true>>): string {
  return Object.keys(table).join(", ");
}

export function isKeyValueResult(value: unknown): value is string | null | readonly string[] {
  if (value === null || typeof value === "string") return true;
  return Array.isArray(value) && value.every((element) => typeof element === "string");
}

function isCount(value: unknown): value is number {
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0;
}

function right<T>(value: T): Parsed<T> {
  return { ok: true, value };
}

function wrong(why: string): { readonly ok: false; readonly why: string } {
  return { ok: false, why };
}
