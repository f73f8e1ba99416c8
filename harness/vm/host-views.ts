/**
 * The harness's view of each host: its state, and whether it runs the VM. A system passes every
 * event to `take`, and faults and waits read `views` and `active`.
 */
import { concerns } from "../record/by-vm.ts";
import type { RunEvent } from "../record/types.ts";
import type { HostView } from "../rig/rig.ts";

interface LastReport {
  /** The state that the host reports, such as `duplex` (redundant). */
  derived: string | null;
  /** What the host may do without its peer, according to its persisted metadata. */
  right: string | null;
  runs: boolean;
  suspended: boolean;
  /**
   * When this host last announced to the switches that it runs the VM, as a sequence number across
   * all hosts; 0 if it never did.
   */
  announced: number;
}

/** Folds the hosts' own events into what is known of them. */
export interface HostViews {
  take(event: RunEvent): void;
  /** Resets the view of a restarted host. */
  begin(host: string): void;
  views(isAlive: (host: string) => boolean, vm?: string): readonly HostView[];
  /** The live host that runs the VM, or null. In a split brain, the last to announce it. */
  active(isAlive: (host: string) => boolean, vm?: string): string | null;
}

/** With several VMs each has its own views. The first VM is the default. */
export function createHostViews(hosts: readonly string[], vms: readonly string[] = []): HostViews {
  const first = createViewsOfVm(hosts);
  if (vms.length <= 1) return first;
  const all = new Map(vms.map((vm, index) => [vm, index === 0 ? first : createViewsOfVm(hosts)]));
  return {
    take(event) {
      for (const [vm, views] of all) if (concerns(event, vm)) views.take(event);
    },
    begin(host) {
      for (const views of all.values()) views.begin(host);
    },
    views: (isAlive, vm = "") => (all.get(vm) ?? first).views(isAlive),
    active: (isAlive, vm = "") => (all.get(vm) ?? first).active(isAlive),
  };
}

function createViewsOfVm(hosts: readonly string[]): HostViews {
  const reports = new Map(hosts.map((host) => [`host ${host}`, emptyReport()]));
  let announcements = 0;
  /** A cache, emptied by each host event. The simulator reads it after every step. */
  let views: readonly HostView[] = [];
  const reportOf = (host: string): LastReport => reports.get(`host ${host}`) ?? emptyReport();
  return {
    take(event) {
      const state = reports.get(event.source);
      if (state === undefined) return;
      views = [];
      if (event.what === "page") state.right = event.right ?? null;
      if (event.what === "state") state.derived = event.derived ?? null;
      // A host that migrated the VM away logs no `vm` event.
      if (event.what === "lockstep" && event.state === "passed") state.runs = false;
      if (event.what !== "vm") return;
      if (event.state !== "announced") state.suspended = event.state === "suspended";
      if (event.state === "announced") {
        state.runs = true;
        announcements += 1;
        state.announced = announcements;
      }
      if (["booting", "stopped", "trapped"].includes(event.state ?? "")) state.runs = false;
    },
    begin(host) {
      if (reports.has(`host ${host}`)) reports.set(`host ${host}`, emptyReport());
      views = [];
    },
    views(isAlive) {
      if (views.length === 0 || views.some(({ host, alive }) => alive !== isAlive(host))) {
        views = hosts.map((host) => viewOf(host, reportOf(host), isAlive(host)));
      }
      return views;
    },
    active(isAlive) {
      const running = hosts.filter((host) => isAlive(host) && reportOf(host).runs);
      running.sort((left, right) => reportOf(right).announced - reportOf(left).announced);
      return running[0] ?? null;
    },
  };
}

function viewOf(
  host: string,
  { derived, right, runs, suspended }: LastReport,
  alive: boolean,
): HostView {
  return alive
    ? { host, alive, derived, right, runs, suspended }
    : { host, alive, derived: null, right: null, runs: false, suspended: false };
}

function emptyReport(): LastReport {
  return { derived: null, right: null, runs: false, suspended: false, announced: 0 };
}
