/**
 * The pair's states that a scenario can wait for, according to its hosts' reports. `triggers` serve
 * a step's `when`, and `converge` serves the wait for recovery after the faults.
 *
 * In `duplex` the copies are in sync and either host can take over. In `pre-elected` they are in
 * sync, but only one agreed host can. A host's `right` is what it may do without its peer (see
 * invariants/rights.ts), and its metadata page is where it persists that.
 */
import { ASKED } from "../../check/pair/choices.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import { has, type Rig, type RigWith } from "../../rig/rig.ts";
import type { ConvergeWait, SystemStates, TriggerWait } from "../../rig/states.ts";
import { eachVm } from "../../vm/vm-view.ts";
import { isPreElected, isUnprotected } from "./pair-state.ts";

/** Time to detect a late bit flip. Under load, all memory is checksummed once a second. */
const COMPARED_US = 2_000_000;

/** Time for an uncontested `resolve` command to save and copy its blocks. */
const RESOLVE_US = 5_000_000;

export const pairStates: SystemStates = {
  triggers: {
    duplex({ rig, saw }) {
      // Damage from earlier steps may persist, and that of the last step may be undetected.
      const wasRedundant = rig.isRedundant();
      const isLost = saw(isLossOfDuplex);
      return () => (!wasRedundant || isLost()) && rig.isRedundant();
    },
    "pre-elected":
      ({ rig }) =>
      () =>
        isPreElected(rig.hosts()),
    resync: ({ saw, atPercent }) => saw((event) => isCopying(event, atPercent)),
    joining({ rig, spec, saw }) {
      const isJoining = saw(
        (event) => isOfHost(event) && event.what === "lockstep" && event.state === "joining",
      );
      // Until the pair has registered with a quorum service, only one host may go standalone. A
      // fault then would not test the standby's joining of lockstep.
      const isArmed = (): boolean =>
        spec.quorum === "none" || rig.hosts().every(({ right }) => right === "open");
      return () => isJoining() && isArmed();
    },
    stopped: (wait) => reportedByAll("stopped", wait),
    "split-brain": (wait) => reportedByAll("split-brain", wait),
  },
  converge: {
    "pre-elected": ({ rig, untilStable }) =>
      untilStable(() =>
        eachVm(rig).every((vm) => isPreElected(vm.hosts()) || isUnprotected(vm.hosts())),
      ),
    async resolved(wait) {
      for (const vm of eachVm(wait.rig))
        if (!has(vm, "pair") || (await untilResolved(vm, wait)) === null) return null;
      return wait.rig.now();
    },
  },
  mirror: {
    isInSync,
    isUnprotected: (rig) => isUnprotected(rig.hosts()),
    isStandalone,
    hasRejoined: (rig, host) =>
      isInSync(rig) || rig.hosts().some((view) => view.host === host && view.right === "none"),
  },
};

/** A host refuses `resolve` until it has detected the condition itself. */
function reportedByAll(state: string, { rig }: TriggerWait): () => boolean {
  return () => {
    const living = rig.hosts().filter(({ alive }) => alive);
    return living.length > 0 && living.every(({ derived }) => derived === state);
  };
}

/**
 * Acts as the operator after a split brain or a mismatch, until the pair is redundant. The seed
 * picks the host to command and the side to keep. The command is repeated on a host with a
 * conflicting one, and the choice changes if the chosen machine cannot continue.
 */
async function untilResolved(
  rig: RigWith<"pair">,
  { spec, seed, deadline, unnoticedUs }: ConvergeWait,
): Promise<Micros | null> {
  const { hosts } = rig.topology;
  const isRedundant = (): boolean => rig.isRedundant();
  const isSplit = (): boolean => rig.hosts().every(({ derived }) => derived === "split-brain");
  const isHalted = (): boolean => rig.hosts().some(({ derived }) => derived === "stopped");
  const pick = (index: number): string => hosts[index % hosts.length] ?? "";
  const holdUs = spec.mismatch === "stop" ? COMPARED_US : unnoticedUs;
  let attempt = Math.floor(seed / hosts.length);
  for (;;) {
    if (!(await rig.waitFor(() => isRedundant() || isSplit() || isHalted(), deadline))) return null;
    if (isRedundant()) {
      // A redundant pair may still halt when the next comparison finds a flipped bit.
      if (!(await rig.waitFor(() => !isRedundant(), rig.now() + holdUs))) return rig.now();
      continue;
    }
    if (rig.now() >= deadline) return null;
    // With the other copy in quarantine, a restarted host is the only choice left.
    const damaged = isHalted() && rig.hosts().some(({ right }) => right === "none");
    const keep = pick(seed + (isHalted() ? Math.floor(attempt / hosts.length) : 0));
    rig.report(ASKED, { op: "resolve", on: pick(attempt), keep });
    await rig.operator(pick(attempt), { op: "resolve", keep, damaged });
    attempt += 1;
    await rig.waitFor(isRedundant, Math.min(deadline, rig.now() + RESOLVE_US));
  }
}

function isInSync(rig: Rig): boolean {
  return rig.hosts().every(({ alive, derived }) => alive && derived === "duplex");
}

/** True if the host has persisted that it is standalone, or may be persisting it right now. */
function isStandalone(rig: Rig, host: string): boolean {
  const own = rig.events().filter(({ source }) => source === `host ${host}`);
  const lastPage = own.findLastIndex(({ what }) => what === "page");
  const right = own[lastPage]?.["right"];
  const isInFlight = own.slice(lastPage + 1).some(({ what, state }) => {
    return (what === "claim" && state === "granted") || (what === "suspect" && right === "elected");
  });
  return right === "sole" || isInFlight;
}

function isOfHost({ source }: RunEvent): boolean {
  return source.startsWith("host ");
}

function isLossOfDuplex(event: RunEvent): boolean {
  if (event.what === "dr-lag") return event.link !== "streaming";
  if (event.what === "dr-role") return true;
  if (event.source === "harness") return event.what === "exit";
  return isOfHost(event) && event.what === "state" && event.derived !== "duplex";
}

function isCopying(event: RunEvent, leastPercent: number): boolean {
  if (!isOfHost(event) || event.what !== "resync") return false;
  const { state, percent } = event;
  if (state !== "started" && state !== "progress") return false;
  return typeof percent === "number" && percent >= leastPercent;
}
