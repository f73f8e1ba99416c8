/**
 * Explains a linearizability violation in one sentence, if one or two reads show it. The read that
 * ended first is preferred. The functions return null if they find no such reads. A successful
 * compare-and-set (cas) counts as a read of its expected value.
 */

import type { Operation } from "../shared/operations.ts";
import { textOfId } from "../shared/values.ts";
import { milliseconds } from "../shared/wording.ts";
import { listValue, registerValue } from "./models.ts";
import { isDuplicate, regressionsOf } from "./regressions.ts";
import { isRequired, type Step } from "./step.ts";

/** Beyond this length, the explanation would take longer than the search. */
const STEPS_MAX = 5_000;

/** Operations that no order can reconcile. The first is the one whose result is impossible. */
export interface Conflict {
  readonly reason: string;
  readonly operations: readonly Operation[];
}

function conflict(steps: readonly (Step | undefined)[], reason: string): Conflict {
  return { reason, operations: steps.flatMap((step) => step?.operation ?? []) };
}

/** A list that holds an element twice, or a register whose old value came back permanently. */
export function explainDuplicate(all: readonly Operation[]): Conflict | null {
  const [first] = regressionsOf(all);
  if (first?.write !== undefined && isDuplicate(first) && first.read.node === first.newer.node) {
    const { read, write, newer } = first;
    const value = shortened(write.value);
    const reason = `a duplicate: ${subject(write)} took effect twice. Its value ${value} was read, ${subject(newer)} showed another, and then ${subject(read)} returned ${value} again. A stale read would look the same`;
    return { reason, operations: [read, write, newer] };
  }
  for (const read of all.filter(({ f }) => f === "list")) {
    const seen = new Set<string>();
    const twice = listValue(read).find((element) => seen.size === seen.add(element).size);
    if (twice === undefined) continue;
    const appends = all.filter(({ f, value }) => f === "append" && value === twice);
    const [append] = appends;
    if (append === undefined || appends.length > 1) continue;
    const reason = `a duplicate: ${subject(append)} took effect twice, so ${subject(read)} returned ${shortened(append.value)} twice`;
    return { reason, operations: [read, append] };
  }
  return null;
}

export function explainRegister(
  steps: readonly Step[],
  all: readonly Operation[],
): Conflict | null {
  if (steps.length > STEPS_MAX) return null;
  const writes = steps.filter((step) => !step.isRead);
  for (const read of readsByEnd(steps)) {
    const value = seenValue(read.operation);
    const writers = writes.filter((write) => write.operation.value === value);
    const early = writers.filter((write) => write.invokedAt <= read.endedAt);
    if (early.length === 0 && value !== null) {
      const failed = blameFailedWrite(read, value, all);
      if (failed !== null) return failed;
      const [late] = writers;
      const why =
        late === undefined ? "no client wrote it" : `it was written only later, ${named(late)}`;
      return conflict([read, late], `${returned(read, value)}, but ${why}`);
    }
    // The latest writer first: it explains almost every read at once.
    const origins = early.map((writer) => writer.endedAt).reverse();
    if (value === null) origins.push(Number.NEGATIVE_INFINITY);
    if (origins.some((writtenBy) => overwriterOf(writtenBy, read, writes) === null)) continue;
    const killer = overwriterOf(origins[0] ?? Number.NEGATIVE_INFINITY, read, writes);
    if (killer === null) continue;
    const witness = witnessOf(killer, steps);
    return conflict(
      [read, early.at(-1), killer, witness],
      `${returned(read, value)}, but that was overwritten before it began, by ${named(killer, witness)}`,
    );
  }
  return null;
}

export function explainList(steps: readonly Step[], all: readonly Operation[]): Conflict | null {
  if (steps.length > STEPS_MAX) return null;
  const reads = readsByEnd(steps);
  const appends = steps.filter((step) => !step.isRead && !step.isReset);
  const deletes = steps.filter((step) => step.isReset);
  for (const read of reads) {
    const elements = listValue(read.operation);
    const foreign = elements.find(
      (element) =>
        !appends.some(
          (append) => append.operation.value === element && append.invokedAt <= read.endedAt,
        ),
    );
    if (foreign !== undefined) {
      const failed = blameFailedWrite(read, elements, all, foreign);
      if (failed !== null) return failed;
      return conflict(
        [read],
        `${returned(read, elements)}, but no client had appended ${textOfId(foreign)} by then`,
      );
    }
    const missing = appends.find(
      (append) =>
        append.endedAt < read.invokedAt &&
        !elements.includes(append.operation.value ?? "") &&
        !deletes.some((gone) => gone.invokedAt <= read.endedAt && gone.endedAt >= append.invokedAt),
    );
    if (missing !== undefined) {
      const witness = witnessOf(missing, steps);
      return conflict(
        [read, missing, witness],
        `${returned(read, elements)}, but it lacks an earlier append, ${named(missing, witness)}`,
      );
    }
  }
  return deletes.length === 0 ? explainOrder(reads) : null;
}

/** The last write or append that is recorded as failed, although this read returned its value. */
export function failedWriterOf(read: Operation, all: readonly Operation[]): Operation | undefined {
  if (read.end.kind !== "ok") return undefined;
  const { at } = read.end;
  const seen = read.f === "list" ? listValue(read) : [seenValue(read)];
  return all.findLast(
    ({ f, value, invokedAt, end }) =>
      (f === "write" || f === "append" || f === "cas") &&
      end.kind === "fail" &&
      invokedAt <= at &&
      seen.some((element) => element === value),
  );
}

function blameFailedWrite(
  read: Step,
  result: string | readonly string[],
  all: readonly Operation[],
  wanted = result,
): Conflict | null {
  const failed = failedWriterOf(
    read.operation,
    all.filter(({ value }) => value === wanted),
  );
  if (failed === undefined) return null;
  const why = `only ${subject(failed)} wrote ${shortened(wanted)}, and it is recorded as failed`;
  return { reason: `${returned(read, result)}, but ${why}`, operations: [read.operation, failed] };
}

/** For a violation that only the search shows. `blocked` is where its best attempt stopped. */
export function explainSearch(blocked: Step | null, states: number): Conflict {
  const reason = `no order of its operations explains what the reads returned (${states} tried)`;
  if (blocked === null) return conflict([], reason);
  return conflict(
    [blocked],
    `${reason}; the longest valid order stops at ${subject(blocked.operation)}`,
  );
}

export function subject({ f, op, line }: Operation): string {
  return line === undefined ? `the ${f} of operation ${op}` : `the ${f} on line ${line}`;
}

/** Without deletes, of two lists one begins with the other. */
function explainOrder(reads: readonly Step[]): Conflict | null {
  let [longest] = reads;
  if (longest === undefined) return null;
  for (const read of reads) {
    const known = listValue(longest.operation);
    const found = listValue(read.operation);
    const shared = Math.min(known.length, found.length);
    for (let index = 0; index < shared; index += 1) {
      if (known[index] === found[index]) continue;
      return conflict(
        [read, longest],
        `${returned(read, found)}, but ${returned(longest, known)}: they differ at element ${index}`,
      );
    }
    if (found.length >= known.length) longest = read;
  }
  return null;
}

/** A write that certainly lies between the end of another write and the begin of this read. */
function overwriterOf(writtenBy: number, read: Step, writes: readonly Step[]): Step | null {
  const value = seenValue(read.operation);
  const between = writes.findLast(
    (write) =>
      write.operation.value !== value &&
      write.invokedAt > writtenBy &&
      write.endedAt < read.invokedAt,
  );
  return between ?? null;
}

/** The first read that saw an indeterminate write. Only that read shows that the write happened. */
function witnessOf({ operation: write }: Step, steps: readonly Step[]): Step | undefined {
  if (write.end.kind !== "info") return undefined;
  return readsByEnd(steps).find(({ operation }) =>
    operation.f === "list"
      ? listValue(operation).includes(write.value ?? "")
      : seenValue(operation) === write.value,
  );
}

function readsByEnd(steps: readonly Step[]): readonly Step[] {
  return steps
    .filter(isRequired)
    .sort((left, right) => left.endedAt - right.endedAt || left.operation.op - right.operation.op);
}

export function seenValue(operation: Operation): string | null {
  return operation.f === "cas" ? operation.expected : registerValue(operation);
}

function returned(read: Step, value: string | null | readonly string[]): string {
  const span = `${milliseconds(read.invokedAt)}…${milliseconds(read.endedAt)}`;
  const { f, line } = read.operation;
  const verb = f === "cas" ? "found" : "returned";
  const when = line === undefined ? ` at ${span} ms` : "";
  return `${subject(read.operation)}${onNode(read)}${when} ${verb} ${shortened(value)}`;
}

function named(step: Step, witness?: Step): string {
  const { op, f, value, line, end } = step.operation;
  const endMs = end.kind === "info" ? "?" : milliseconds(step.endedAt);
  const what = f === "delete" ? "" : ` of ${shortened(value)}`;
  const name =
    line === undefined
      ? `operation ${op} (${f}${what}${onNode(step)} at ${milliseconds(step.invokedAt)}…${endMs} ms)`
      : `the ${f}${what} on line ${line}`;
  if (witness === undefined) return name;
  const when = line === undefined ? ` by ${milliseconds(witness.endedAt)} ms` : "";
  return `${name}, which was indeterminate until ${subject(witness.operation)}${onNode(witness)} saw it${when}`;
}

function onNode({ operation: { node } }: Step): string {
  return node === undefined ? "" : ` on node ${node}`;
}

/** A value in at most `length` characters. */
export function shortened(value: string | null | readonly string[], length = 80): string {
  const show = (id: string): string => textOfId(unpadded(id));
  let text = "null";
  if (value !== null)
    text = typeof value === "string" ? show(value) : `[${value.map(show).join()}]`;
  return text.length <= length ? text : `${text.slice(0, length - 3)}…`;
}

/** The workload pads a value by repeating its name: `c0.7|c0.7|c0`. A damaged value stays whole. */
function unpadded(value: string): string {
  const name = value.slice(0, value.indexOf("|") + 1);
  const isPadded = value.length > 2 * name.length && name.padEnd(value.length, name) === value;
  return isPadded ? `${name}…` : value;
}
