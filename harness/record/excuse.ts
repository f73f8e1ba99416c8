/** The words in which a verdict says what a failure is about, and what has excused it. */

/** Of the first three, each is harder to excuse than the next. */
export const CONCERNS = [
  /** Lost, duplicated or wrong data, or a broken rule that protects the data. */
  "data",
  /** The service was down or slow for too long. */
  "time",
  /** The faults did not lead to the state or the events that the scenario describes. */
  "outcome",
  /** A process ended by itself. */
  "exits",
] as const;
export type Concern = (typeof CONCERNS)[number];

export const EXCUSES = [
  "starved",
  "link-outage",
  "fault-did-not-act",
  "rate-limit",
  "late-job",
  "clients-stranded",
] as const;
export type Excuse = (typeof EXCUSES)[number];
