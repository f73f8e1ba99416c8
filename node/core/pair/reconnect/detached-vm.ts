/**
 * Keeps a VM on the peer's disk through a handshake, whatever has become of its own host's disk
 * (rule P41). That disk may be blank by now, so its metadata says nothing about the VM.
 */
import { sameBoot, sameGeneration } from "../../identity.ts";
import type { ReportedState } from "../contract/frames.ts";
import type { Verdict } from "./verdict.ts";

/** @param verdict what the reconnect table decides from the two disks */
export function keepDetachedVm(verdict: Verdict, low: ReportedState, high: ReportedState): Verdict {
  const active = low.running ? low : high;
  const other = low.running ? high : low;
  if (!runsOnDiskOf(active, other)) return verdict;
  const activeHost = active.host;
  if (!active.diskGood)
    return { kind: "redirect", row: "dead-disk", diskHost: other.host, activeHost };
  return verdict.kind === "resync" ? { ...verdict, activeHost } : verdict;
}

/** Whether `other` is still standalone as it was at the redirect, and has not booted since. */
function runsOnDiskOf(active: ReportedState, other: ReportedState): boolean {
  return (
    active.redirectGen !== undefined &&
    sameGeneration(active.redirectGen, other.page.gen) &&
    other.page.right === "sole" &&
    other.diskGood &&
    sameBoot(other.page.vmBoot, active.vmBoot) &&
    !other.running
  );
}
