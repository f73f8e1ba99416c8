/**
 * Builds the alerts that `faultline status` and the web console show for a running cluster. Each
 * gives a problem, its cause and the next command to run. The most urgent come first. The rig is
 * the harness's handle on the cluster, and `dr` is its disaster-recovery site.
 */

import { serviceOf } from "../../../../harness/bed/compose/layout.ts";
import { usesContainers } from "../../../../harness/record/beds.ts";
import type { RealRig } from "../../../../harness/rig/rig.ts";
import { STALE_LAG_MS } from "../../../../node/core/dr/site.ts";
import { groupBy } from "../../../../reports/model/lists.ts";
import type { LiveContext } from "../context.ts";
import type { ClusterAlert, ClusterStatus, HostHealth, VmStatus } from "../control/control.ts";
import { type Exit, RETRY_EVERY_S, unplannedExits } from "../exits.ts";
import { powerAlerts } from "../guest-power.ts";
import { memberAlerts } from "../members.ts";
import { endedGuestAlerts, failingGuestAlerts, GUEST_TRAPPED } from "./failing-guests.ts";
import { applicationAlerts, storeAlerts, uncheckedAlerts } from "./findings.ts";
import { HOST_STALLED, MACHINE_BUSY, recentAlerts } from "./recent.ts";
import { unreachableAlert } from "./unreachable.ts";

const AWAIT_COPY =
  "Wait for hosts that are starting, or restore the WAN. `faultline status --watch` shows when the copy streams again.";

/** The sites at which the probe gets no reply from a VM. */
type SilentSites = (vm: string) => readonly string[];

export function alertsOf(
  status: ClusterStatus,
  { rig, incidents, machine, project }: LiveContext,
): readonly ClusterAlert[] {
  const exits = unplannedExits(rig);
  const isFaulted = status.faults.some(({ state }) => state === "active");
  const starts = exits.map((exit) => startCommand(exit, rig));
  const paused = usesContainers(rig.bed) && !isFaulted ? (status.paused ?? []) : [];
  // The links to a frozen host are silent, but nothing is wrong with them.
  const isOnlyFrozen = !isFaulted && status.hosts.some(({ host }) => status.paused?.includes(host));
  const cures = [
    ...(isFaulted ? ["`faultline heal`"] : []),
    ...starts,
    ...paused.map((name) => `\`docker compose unpause ${serviceOf(name)}\``),
  ];
  const { unreachable = [] } = status;
  const steps = [
    ...(cures.length === 0 ? [] : [`Run ${[...new Set(cures)].join(" and ")}.`]),
    ...unreachable.map(({ name }) => `Make ${name} reachable again.`),
  ];
  const cure = steps.length === 0 ? null : steps.join(" ");
  const failing = status.pool === undefined ? [] : failingGuestAlerts(rig);
  const recent = recentAlerts(rig, machine).filter(
    ({ code }) => code !== GUEST_TRAPPED || failing.length === 0,
  );
  return [
    ...endedGuestAlerts(rig),
    ...memberAlerts(status),
    ...unreachable.map((node) => unreachableAlert(node, rig.bed, project)),
    ...exits.map((exit) => exitAlert(exit, rig)),
    ...powerAlerts(status.vms ?? []),
    ...failing,
    ...silenceAlerts(status, (vm) => incidents.silentSites(vm), cure),
    ...applicationAlerts(status, cure),
    ...drAlerts(status, cure),
    ...healthAlerts(status, cure).filter(({ code }) => !(isOnlyFrozen && code === "link-down")),
    ...poolAlerts(status, cure),
    ...uncheckedAlerts(status),
    ...storeAlerts(incidents.saveFailure()),
    // The alert about an unreachable process already explains its peer's timeout.
    ...recent.filter(
      ({ code }) => unreachable.length === 0 || (code !== HOST_STALLED && code !== MACHINE_BUSY),
    ),
  ];
}

/** The hosts' states are their last reports, so only a request shows that a VM really serves. */
function silenceAlerts(
  { vms = [] }: ClusterStatus,
  silentSites: SilentSites,
  cure: string | null,
): readonly ClusterAlert[] {
  const details = vms.flatMap(({ vm, power }) => {
    const sites = power === undefined ? silentSites(vm) : [];
    return sites.length === 0
      ? []
      : `${vm} does not reply to clients at site ${sites.join(" or ")}`;
  });
  const hint =
    cure ??
    "The guest may boot, hang or wait for its disk, or a switch may not reach it. A hung application causes no failover: `faultline fault crash-guest --on active` restarts it.";
  return details.length === 0 ? [] : [{ code: "no-replies", details, hint }];
}

function startCommand({ process, wasKilled }: Exit, rig: RealRig): string {
  return wasKilled && usesContainers(rig.bed)
    ? `\`docker compose start ${serviceOf(process)}\``
    : "`faultline heal`";
}

function exitAlert(exit: Exit, rig: RealRig): ClusterAlert {
  const { process, why, isRetried } = exit;
  const repair = why.includes("ENOSPC") ? "Its disk is full: free some space" : "Repair its disk";
  const hint = isRetried
    ? `${repair}. It is started again every ${RETRY_EVERY_S} s.`
    : `Read \`faultline logs ${process}\`, and start it with ${startCommand(exit, rig)}.`;
  return { code: "process-down", details: [`${process} ended with ${why}`], hint };
}

function drAlerts({ dr }: ClusterStatus, cure: string | null): readonly ClusterAlert[] {
  if (dr === undefined) return [];
  const { sites, active, lagMs, link } = dr;
  const lost = (["primary", "recovery"] as const).filter((site) => sites[site] === "down");
  const restore = cure ?? AWAIT_COPY;
  if (lost.length > 0 && dr.epoch > 0) {
    const move = sites.primary === "down" ? "failover" : "failback";
    const force = `If the site is lost for good, \`faultline dr ${move} --force\` promotes the other copy, without the writes that had not reached it.`;
    const effect = active === null ? "the VM is not served" : "the VM has no recovery copy";
    const details = lost.map((site) => `the ${site} site is down: ${effect}`);
    const isStranded = Object.values(sites).includes("replica");
    return [{ code: "dr-site-down", details, hint: isStranded ? `${restore} ${force}` : restore }];
  }
  if (active === null || (lagMs ?? 0) <= STALE_LAG_MS) return [];
  const detail = `the copy is ${lagMs} ms behind (${link}): a disaster would lose that much`;
  return [{ code: "dr-copy-stale", details: [detail], hint: restore }];
}

/** For a pool, whose hosts restart each other's VMs from shared storage and need room to do so. */
function poolAlerts({ pool }: ClusterStatus, cure: string | null): readonly ClusterAlert[] {
  if (pool === undefined || pool.tolerates >= pool.required) return [];
  const details = ["the pool tolerates fewer host failures than required"];
  const hint = cure ?? "Restore the failed hosts or the storage.";
  return [{ code: "pool-overcommitted", details, hint }];
}

/** A component with a problem, and where it is. */
type Finding = HostHealth["components"][number] & { readonly host: string; readonly vm: VmStatus };

const distinct = <Value>(values: readonly Value[]): readonly Value[] => [...new Set(values)];

/**
 * One alert for each code, however many VMs and links report it.
 * @param cure the hint that undoes the known faults and exits; null if there are none
 */
export function healthAlerts(
  { vms = [] }: Pick<ClusterStatus, "vms">,
  cure: string | null,
): readonly ClusterAlert[] {
  const problems = vms.flatMap(findingsOf);
  return [...groupBy(problems, ({ code = "" }) => code)].map(([code, findings]) => {
    const steps = findings.flatMap((finding) => {
      const vmFlag = vms.length > 1 ? ` --vm ${finding.vm.vm}` : "";
      return stepFor(finding, vmFlag) ?? [];
    });
    const usual = distinct(findings.map(({ hint }) => hint)).join(" ");
    const fallback = `${usual} See \`faultline logs ${findings[0]?.host}\`.`;
    const hints = [...(cure === null ? [] : [cure]), ...distinct(steps)];
    return { code, details: detailsOf(findings, vms.length), hint: hints.join(" ") || fallback };
  });
}

function findingsOf(vm: VmStatus): readonly Finding[] {
  return (vm.health ?? [])
    .flatMap(({ host, components }) => components.map((component) => ({ ...component, host, vm })))
    .filter(({ state }) => state !== "ok");
}

function detailsOf(findings: readonly Finding[], vmCount: number): readonly string[] {
  return [...groupBy(findings, ({ host }) => host)].map(([host, ofHost]) => {
    const vms = distinct(ofHost.map(({ vm }) => vm.vm));
    const where = vms.length < vmCount ? ` (${vms.join(", ")})` : "";
    return `host ${host}${where}: ${distinct(ofHost.map(({ detail }) => detail)).join("; ")}`;
  });
}

/** The decision that is left to the operator, if there is one. */
function stepFor(finding: Finding, vmFlag: string): string | null {
  const { name, host, detail = "", vm } = finding;
  if (finding.isFull === true) return finding.hint ?? null;
  if (name !== "redundancy") return null;
  const derived = vm.hosts.find((view) => view.host === host)?.derived;
  if (derived === "split-brain" || derived === "stopped") {
    const choices = vm.hosts.map((view) => `\`faultline resolve --keep ${view.host}${vmFlag}\``);
    return `Choose the copy to keep: ${choices.join(" or ")}.`;
  }
  if (detail.includes("drained"))
    return `After the maintenance, run \`faultline undrain ${host}\`.`;
  if (detail.includes("crash limit"))
    return `Run \`faultline fault restart-host --on ${host} --for 1s\`.`;
  if (detail.includes("force-boot --damaged"))
    return `To accept the loss of those blocks, run \`faultline force-boot ${host} --damaged${vmFlag}\`.`;
  if (vm.active !== null || (derived !== "blocked" && derived !== "suspended")) return null;
  const failedDisks = findingsOf(vm).filter(({ code }) => code === "disk-dead");
  // A full disk loses nothing, so forcing either host would give up writes for no reason.
  const fullDisk = failedDisks.find(({ isFull }) => isFull === true);
  if (fullDisk !== undefined) return fullDisk.hint ?? null;
  // A host cannot boot from a disk that is out of service.
  if (failedDisks.some((disk) => disk.host === host)) return null;
  return `If its peer is lost for good, \`faultline force-boot ${host}${vmFlag}\` serves from this copy, without any newer writes of the peer.`;
}
