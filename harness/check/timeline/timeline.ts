/**
 * The timeline of a run: turns its record into spans, each with a cause and that cause's owner.
 * Causes overlap, and are kept apart because one alone must explain a failure.
 * chaos/run/verdict/excuses.ts says what each cause excuses.
 */
import * as disturbances from "./disturbances.ts";
import { backlogFailuresIn, emulatorTimeIn, overrunIn } from "./emulator-time.ts";
import { failoversIn, guestSpansIn } from "./guest-time.ts";
import type { Stretch, TimedRecord } from "./record.ts";

/** The harness also owns the machine and the links that it runs on. */
type Owner = "application" | "pair" | "harness" | "emulator";

const CAUSES = {
  failover: { owner: "pair", find: ({ events }) => failoversIn(events) },
  guest: {
    owner: "application",
    find: ({ events }) => guestSpansIn(events, { hasApplication: true }),
  },
  "full-volume": { owner: "application", find: disturbances.fullVolumeIn },
  "lost-node": { owner: "application", find: disturbances.lostNodeIn },
  "rate-limit": { owner: "application", find: disturbances.rateLimitIn },
  "late-job": { owner: "application", find: disturbances.lateJobsIn },
  "awaited-job": { owner: "application", find: disturbances.awaitedJobIn },
  starvation: { owner: "harness", find: disturbances.starvationIn },
  contention: { owner: "harness", find: disturbances.contentionIn },
  noise: { owner: "harness", find: disturbances.noiseIn },
  stall: { owner: "harness", find: disturbances.stallsIn },
  "link-outage": { owner: "harness", find: disturbances.linkOutagesIn },
  "clock-error": { owner: "harness", find: disturbances.clockErrorIn },
  "idle-fault": { owner: "harness", find: disturbances.idleFaultIn },
  "idle-plan": { owner: "harness", find: disturbances.idlePlanIn },
  overlap: { owner: "harness", find: disturbances.overlapIn },
  "full-memory": { owner: "harness", find: disturbances.fullMemoryIn },
  "stranded-clients": { owner: "harness", find: disturbances.strandedIn },
  emulation: { owner: "emulator", find: emulatorTimeIn },
  backlog: { owner: "emulator", find: backlogFailuresIn },
  overrun: { owner: "emulator", find: overrunIn },
} as const satisfies Record<string, Finder>;

interface Finder {
  readonly owner: Owner;
  /** @param of the spans of the causes that others are cut from */
  readonly find: (
    record: TimedRecord,
    of: (cause: "guest" | "failover" | "emulation") => readonly Stretch[],
  ) => readonly Stretch[];
}

export type Cause = keyof typeof CAUSES;

export interface Span extends Stretch {
  readonly cause: Cause;
}

/** The spans of a cause. Each is found once, when it is first asked for. */
export type Timeline = (cause: Cause) => readonly Span[];

export function timelineOf(record: TimedRecord): Timeline {
  const found = new Map<Cause, readonly Span[]>();
  return function timeline(cause: Cause): readonly Span[] {
    const { owner, find }: Finder = CAUSES[cause];
    // Under KVM, and at Level 2, a slow guest is as slow as on a real server.
    if (owner === "emulator" && !record.setup.isEmulated) return [];
    const spans = found.get(cause) ?? find(record, timeline).map((it) => ({ ...it, cause }));
    found.set(cause, spans);
    return spans;
  };
}
