/**
 * A running cluster's alerts about past events, such as a repaired block or a stall. Each is shown
 * for 30 s. They are accumulated from the event log of the rig, the harness's handle on the
 * cluster. alerts.ts has the alerts about states that last.
 */

import { eventFold } from "../../../../harness/record/event-fold.ts";
import { isEvent } from "../../../../harness/record/events.ts";
import type { Micros, RunEvent } from "../../../../harness/record/types.ts";
import type { Rig } from "../../../../harness/rig/rig.ts";
import { HINTS } from "../../../../node/core/pair/contract/health.ts";
import { POOL_TICK } from "../../../../node/core/pool/timing.ts";
import { STEPS } from "../commands.ts";
import type { ClusterAlert } from "../control/control.ts";
import type { MachineLog } from "./machine-log.ts";

/** A stall without a fault. It becomes `machine-busy` if the machine was busy at the time. */
export const HOST_STALLED = "host-stalled";
export const MACHINE_BUSY = "machine-busy";

const SHOWN_US = 30_000_000;
/** A stall or a silent peer this close to a fault, exit or command is expected: no alert. */
const EXPLAINED_US = 5_000_000;
/** `status` derives these from the present state. */
const LASTING: ReadonlySet<string> = new Set([
  ...Object.keys(HINTS),
  "split-brain",
  "peer-disk-dead",
  "dr-copy-stale",
]);
/** A replaced host that resumes announces its old boot once more. The switch is right to ignore it. */
const AFTER_TAKEOVER = "announcement-ignored";

const BUSY_HINT = `Unless you paused a process yourself, this machine is too busy for the cluster's timeouts. Stop other programs, or ${STEPS.longerTimeout}.`;
const STALL_HINT = `No load on this machine explains it. Look for a paused process, a CPU limit, a slow disk or a network outage, or ${STEPS.longerTimeout}.`;
const SAVE_HINT = "Free space beside the disks. The host then tries again.";
const DAMAGE_HINT = "No action is needed now. Replace the disk if the damage recurs.";
/** `blocks-repaired` ends these alerts of the same host, whose advice no longer applies. */
const ENDED_BY_REPAIR = ["bad-block", "torn-block"];
export const ADVICE: Readonly<Record<string, string>> = {
  [MACHINE_BUSY]: BUSY_HINT,
  [HOST_STALLED]: STALL_HINT,
  "save-failed": SAVE_HINT,
  "dr-save-failed": SAVE_HINT,
  "blocks-repaired": DAMAGE_HINT,
  "bad-metadata": DAMAGE_HINT,
  "no-good-copy": "Repair the disk that has the current copy, or restore a backup.",
  "guest-out-of-memory": `${STEPS.moreMemory}.`,
  "volume-full": `Delete data in the guest${STEPS.largerVolume}.`,
  "machines-differ": "Compare the disks with `faultline audit`.",
  "sums-differ": "Compare the disks with `faultline audit`.",
  "silent-divergence": "Compare the disks with `faultline audit`.",
  "hosts-unlike": "Give both hosts the same hardware and build.",
};

interface Raised {
  readonly code: string;
  readonly source: string;
  readonly detail: string;
  readonly at: Micros;
  /** The times of the last stalls that this one has replaced. */
  readonly earlier?: readonly Micros[];
}

interface Folded {
  /** The latest of each code from each source. */
  readonly raised: Map<string, Raised>;
  /** Sources that last reported a state with an in-sync peer. */
  readonly paired: Set<string>;
  openFaults: number;
  disturbedAt: Micros;
  /** When a process last became unreachable or reachable. */
  unreachableAt: Micros;
}

const foldOf = eventFold<Folded>(
  () => ({
    raised: new Map(),
    paired: new Set(),
    openFaults: 0,
    disturbedAt: -Infinity,
    unreachableAt: -Infinity,
  }),
  (state, event) => {
    const { source, at } = event;
    if (event.what === "vm" && event.state === "announced")
      for (const [key, { code }] of state.raised)
        if (code === "no-good-copy") state.raised.delete(key);
    if (event.what === "state") {
      const isPaired = ["duplex", "pre-elected", "joining"].includes(event.derived ?? "");
      state.paired[isPaired ? "add" : "delete"](source);
    }
    if (["fault", "exit", "operator", "frozen", "thawed"].includes(event.what))
      disturb(state, event);
    if (event.what === "unreachable" || event.what === "reachable") forgetSilence(state, at);
    const stall = stallIn(event, state);
    const isExplained = state.openFaults > 0 || at - state.disturbedAt < EXPLAINED_US;
    if (stall !== null) {
      if (isExplained) return state;
      const key = `${HOST_STALLED} ${source} ${event.what}`;
      const earlier = stallsBefore(at, state.raised.get(key));
      state.raised.set(key, { code: HOST_STALLED, source, detail: stall, at, earlier });
    } else if (isEvent(event, "alert") && !LASTING.has(event.code)) {
      const { code, detail } = event;
      if (code === AFTER_TAKEOVER && (isExplained || at - state.unreachableAt < SHOWN_US))
        return state;
      if (code === "blocks-repaired")
        for (const ended of ENDED_BY_REPAIR) state.raised.delete(`${ended} ${source}`);
      state.raised.set(`${code} ${source}`, { code, source, detail, at });
    }
    return state;
  },
);

function stallsBefore(now: Micros, last: Raised | undefined): readonly Micros[] {
  if (last === undefined) return [];
  return [...(last.earlier ?? []), last.at].filter((at) => now - at < SHOWN_US);
}

function disturb(state: Folded, event: RunEvent): void {
  if (event.what === "fault")
    state.openFaults = Math.max(0, state.openFaults + (event.state === "injected" ? 1 : -1));
  if (event.what === "frozen") state.openFaults += 1;
  if (event.what === "thawed") state.openFaults -= 1;
  state.disturbedAt = event.at;
  // A host may notice a fault before the harness has reported it.
  for (const [key, { code, at }] of state.raised) {
    if (code === HOST_STALLED && event.at - at < EXPLAINED_US) state.raised.delete(key);
  }
}

/** An unreachable host explains its peer's timeout. If it was stalled, it reports that itself. */
function forgetSilence(state: Folded, at: Micros): void {
  state.unreachableAt = at;
  for (const [key, { code }] of state.raised) {
    if (key.endsWith(" suspect") || code === AFTER_TAKEOVER) state.raised.delete(key);
  }
}

function stallIn(event: RunEvent, { paired }: Folded): string | null {
  if (isEvent(event, "alert") && event.code === "watcher-starved") return event.detail;
  if (event.what === "vm" && (event.stalledMs ?? 0) > 0) {
    // It is the time between two steps, so only a missed tick is a stall.
    return (event.stalledMs ?? 0) > 2 * POOL_TICK
      ? `it stalled for ${Math.round(event.stalledMs ?? 0)} ms and stopped serving a VM`
      : `it stopped serving a VM (${event.why})`;
  }
  const isSilence = event.what === "suspect" && event.why === "every path is silent";
  return isSilence && paired.has(event.source)
    ? "its peer was silent for the whole failure timeout, although no fault was injected"
    : null;
}

type Machine = Pick<MachineLog, "noiseBefore">;

/** A stall needs the machine's reading for its time. Until then, that of an earlier one applies. */
function withCause(raised: Raised, machine: Machine): readonly Raised[] {
  if (raised.code !== HOST_STALLED) return [raised];
  const noise = [...(raised.earlier ?? []), raised.at]
    .map((at) => machine.noiseBefore(at))
    .findLast((reading) => reading !== null);
  if (noise === undefined) return [];
  if (noise.length === 0) return [raised];
  return [{ ...raised, code: MACHINE_BUSY, detail: `${raised.detail} (${noise.join(", ")})` }];
}

export function recentAlerts(
  rig: Pick<Rig, "events" | "now">,
  machine: Machine,
): readonly ClusterAlert[] {
  const shown = [...foldOf(rig).raised.values()]
    .filter(({ at }) => rig.now() - at < SHOWN_US)
    .flatMap((raised) => withCause(raised, machine));
  return [...new Set(shown.map(({ code }) => code))].map((code) => {
    const own = shown.filter((raised) => raised.code === code);
    const process = own[0]?.source.split(" ")[1];
    return {
      code,
      details: own.map(({ source, detail }) => `${source}: ${detail}`),
      hint: ADVICE[code] ?? `\`faultline logs ${process}\` shows what led to it.`,
      isPast: true,
    };
  });
}
