/**
 * The remarks that every run of its kind has. The terminal shows them only with `--verbose`. A
 * stored verdict has only their text, and a text that is not listed here is always shown.
 */
import type { Fact } from "./fact.ts";

const ROUTINE = [
  /, and the figures are those of its requests\.$/,
  /^Of the writes that were read back, [1-9][\d,]* had to survive a reboot\.$/,
  /^Only the workload's own data was checked\.$/,
  /^Docker's health intervals would add /,
  /^TCP handshakes were not delayed\.$/,
  /^a request file reads only at the end$/,
  /^only a read that lists all writes can show duplicates$/,
  /^only a read by \{\{id\}\} or a listing can count the copies of a write$/,
];

/** @param fact a note, or a check that was not judged with the reason as its detail */
export function minorIfRoutine(fact: Fact): Fact {
  const text = fact.detail ?? fact.value;
  return ROUTINE.some((pattern) => pattern.test(text)) ? { ...fact, isMinor: true } : fact;
}

/** False for a remark about what a pass would have left untested. */
export function mayExplainFailure({ value }: Fact): boolean {
  return !value.startsWith("A takeover boots as `docker compose up` does.");
}
