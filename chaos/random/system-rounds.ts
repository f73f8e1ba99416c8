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
export function atEvent(after: string, fault: RandomFault, choices: FaultChoices): RandomFault {
  const plusMs = shareOf(choices, 0, after === "recovering" ? 20 : 2);
  return { ...fault, when: { after, plusMs, withinMs: shareOf(choices, 60, 90) } };
}

/** Injects the fault `plusMs` after the previous one, without waiting for its heal. */
export function during(fault: RandomFault, plusMs = 0): RandomFault {
  return { ...fault, when: { after: "injected", plusMs } };
}

function onEveryDisk({ topology }: FaultChoices, fields: { readonly forMs: number }): Sequence {
  return topology.hosts.map((on, index) => {
    const fault = { fault: "break-disk", on, ...fields };
    return index === 0 ? fault : during(fault);
  });
}

const crash = (choices: FaultChoices, on: string): RandomFault => ({
  fault: "restart-host",
  on,
  during: "unfinished-write",
  forMs: brief(choices),
});

/**
 * Hits the primary for long enough that a successor takes writes while the old primary still has
 * its clients.
 */
const depose = (choices: FaultChoices, fault: string): RandomFault => ({
  fault,
  on: primary(choices),
  during: "unfinished-write",
  forMs: shareOf(choices, 125, 150),
});

const anyHost = (choices: FaultChoices): string => oneOf(choices, choices.topology.hosts);

/** Each recipe generates one sequence, with random targets and durations. */
export const RECIPES: readonly Recipe[] = [
  // A bad write after the repair of a torn log shows only at the node's next start.
  {
    draw: (choices) => [
      cutPower(choices),
      afterRecovery(crash(choices, "all"), shareOf(choices, 10, 30)),
    ],
  },
  // Cut the power as a node compacts its log. Until then a slight delay keeps the load at speed.
  {
    draw(choices) {
      const forMs = shareOf(choices, 125, 175);
      return [
        {
          fault: "delay-link",
          on: anyHost(choices),
          latencyMs: choices.draws.between(1, 3),
          forMs,
        },
        {
          ...cutPower(choices),
          when: { after: "rename", plusMs: shareOf(choices, 2, 15), withinMs: forMs },
        },
        afterRecovery(cutPower(choices), shareOf(choices, 10, 30)),
      ];
    },
  },
  // Slow flushes widen the time in which a rename or a write is visible but not durable.
  {
    draw(choices) {
      const slow = {
        how: "slow",
        slowMs: choices.draws.between(10, 40),
        forMs: shareOf(choices, 90, 100),
      };
      return [...onEveryDisk(choices, slow), atEvent("rename", cutPower(choices), choices)];
    },
  },
  // Fail every disk, then restart every node: replicas and memory would hide an ignored error.
  {
    implies: "cut-power",
    draw(choices) {
      const forMs = shareOf(choices, 40, 60);
      const failing = { how: choices.draws.pick(["write-error", "full"]), forMs, restart: true };
      const kill = { fault: "restart-host", on: "all", forMs };
      return [...onEveryDisk(choices, failing), during(kill, Math.round(0.6 * forMs))];
    },
  },
  // The primary first loses only the replies, so its last writes are replicated but unconfirmed.
  {
    draw(choices) {
      const cut = depose(choices, "isolate-host");
      const forMs = shareOf(choices, 40, 50);
      const deaf = { fault: "blackhole-link", on: cut["on"], way: "in", forMs };
      return [deaf, during(cut, shareOf(choices, 2, 8))];
    },
  },
  // A lease is renewed until the cut, so only a jump after the cut can prolong it.
  {
    draw(choices) {
      const cut = depose(choices, "isolate-host");
      return [cut, during({ ...jumpClock(choices, -1), on: "same", forMs: cut.forMs })];
    },
  },
  {
    draw: (choices) => [
      depose(choices, "pause-host"),
      atEvent("takeover", crash(choices, primary(choices)), choices),
    ],
  },
  {
    draw: (choices) => [
      { ...crash(choices, primary(choices)), forMs: long(choices) },
      atEvent("election", crash(choices, anyHost(choices)), choices),
    ],
  },
  {
    draw: (choices) => [
      crash(choices, "all"),
      atEvent("recovering", crash(choices, choices.draws.pick(["all", anyHost(choices)])), choices),
      atEvent("takeover", crash(choices, primary(choices)), choices),
    ],
  },
];
