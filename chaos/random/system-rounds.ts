/**
 * Sequences of faults that expose the classic bugs of replicated servers. Every random plan has
 * each one that its system and profile allow.
 */

import {
  brief,
  cutPower,
  type FaultChoices,
  jumpClock,
  long,
  oneOf,
  primary,
  type RandomFault,
  shareOf,
} from "./fault-choices.ts";

/** The first fault hits a recovered system. Each later one has a `when`. */
export type Sequence = readonly RandomFault[];

interface Recipe {
  /** A fault that the system must tolerate too, because the sequence amounts to it. */
  readonly implies?: string;
  readonly draw: (choices: FaultChoices) => Sequence;
}

export function afterRecovery(fault: RandomFault, restMs: number): RandomFault {
  return { ...fault, when: { after: "recovered", plusMs: restMs } };
}

/** Not every system shows every event, so the fault follows anyway once the event is overdue. */
export function atEvent(after: string, fault: RandomFault, it: FaultChoices): RandomFault {
  const plusMs = shareOf(it, 0, after === "recovering" ? 20 : 2);
  return { ...fault, when: { after, plusMs, withinMs: shareOf(it, 60, 90) } };
}

export function during(fault: RandomFault, plusMs = 0): RandomFault {
  return { ...fault, when: { after: "injected", plusMs } };
}

function onEveryDisk({ topology }: FaultChoices, fields: { readonly forMs: number }): Sequence {
  return topology.hosts.map((on, index) => {
    const fault = { fault: "break-disk", on, ...fields };
    return index === 0 ? fault : during(fault);
  });
}

const crash = (it: FaultChoices, on: string): RandomFault => ({
  fault: "restart-host",
  on,
  during: "unfinished-write",
  forMs: brief(it),
});

/** Long enough for a successor to take writes while the old primary still has its clients. */
const depose = (it: FaultChoices, fault: string): RandomFault => ({
  fault,
  on: primary(it),
  during: "unfinished-write",
  forMs: shareOf(it, 125, 150),
});

const anyHost = (it: FaultChoices): string => oneOf(it, it.topology.hosts);

/**
 * Sequences of faults that expose the classic bugs of replicated servers. Every random plan has
 * each one that its system and profile allow.
 */
export const RECIPES: readonly Recipe[] = [
  // What a node writes after it has repaired a torn log shows only at its next start.
  { draw: (it) => [cutPower(it), afterRecovery(crash(it, "all"), shareOf(it, 10, 30))] },
  // A slight delay leaves the load at full speed, until a node compacts its log.
  {
    draw(it) {
      const forMs = shareOf(it, 125, 175);
      return [
        { fault: "delay-link", on: anyHost(it), latencyMs: it.draws.between(1, 3), forMs },
        { ...cutPower(it), when: { after: "rename", plusMs: shareOf(it, 2, 15), withinMs: forMs } },
        afterRecovery(cutPower(it), shareOf(it, 10, 30)),
      ];
    },
  },
  // Slow flushes widen the time in which a rename or a write is visible but not durable.
  {
    draw(it) {
      const slow = { how: "slow", slowMs: it.draws.between(10, 40), forMs: shareOf(it, 90, 100) };
      return [...onEveryDisk(it, slow), atEvent("rename", cutPower(it), it)];
    },
  },
  // One node's ignored write error is hidden by the copies of the others, and by its own memory.
  {
    implies: "cut-power",
    draw(it) {
      const forMs = shareOf(it, 40, 60);
      const failing = { how: it.draws.pick(["write-error", "full"]), forMs, restart: true };
      const kill = { fault: "restart-host", on: "all", forMs };
      return [...onEveryDisk(it, failing), during(kill, Math.round(0.6 * forMs))];
    },
  },
  // The primary first loses only the replies, so its last writes are replicated but unconfirmed.
  {
    draw(it) {
      const cut = depose(it, "isolate-host");
      const forMs = shareOf(it, 40, 50);
      const deaf = { fault: "blackhole-link", on: cut["on"], way: "in", forMs };
      return [deaf, during(cut, shareOf(it, 2, 8))];
    },
  },
  // A lease is renewed until the cut, so only a jump after the cut can prolong it.
  {
    draw(it) {
      const cut = depose(it, "isolate-host");
      return [cut, during({ ...jumpClock(it, -1), on: "same", forMs: cut.forMs })];
    },
  },
  { draw: (it) => [depose(it, "pause-host"), atEvent("takeover", crash(it, primary(it)), it)] },
  {
    draw: (it) => [
      { ...crash(it, primary(it)), forMs: long(it) },
      atEvent("election", crash(it, anyHost(it)), it),
    ],
  },
  {
    draw: (it) => [
      crash(it, "all"),
      atEvent("recovering", crash(it, it.draws.pick(["all", anyHost(it)])), it),
      atEvent("takeover", crash(it, primary(it)), it),
    ],
  },
];
