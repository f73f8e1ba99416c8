/** Sums up a host's state in one word for operators. */

import { mayStayArmed } from "../authority/claims.ts";
import type { DerivedState } from "../contract/contract.ts";
import { isResyncBackingOff } from "../resync/source.ts";
import { isAtLevel, isHalted, isUnprotected, note, rightOf } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";

export function noteDerived(host: HostState): void {
  const derived = derive(host);
  const { level } = host.protection;
  if (derived === host.derived && level === host.reportedLevel) return;
  host.reportedLevel = level;
  host.derived = derived;
  note(host, { what: "state", derived, level });
}

function derive(host: HostState): DerivedState {
  const { session, pageNext, vm } = host;
  const right = rightOf(host);
  if (!host.isStarted) return "starting";
  if (isHalted(host)) return "stopped";
  if (pageNext.hold?.kind === "split-brain" || pageNext.hold?.kind === "discard")
    return "split-brain";
  if (isUnprotected(host) || host.protection.isPeerUnprotected) return "unprotected";
  if (session.kind === "open") {
    const { verdict, peerRight } = session;
    if (verdict.kind === "split-brain") return "split-brain";
    if (verdict.kind === "par" && verdict.equalise === null) {
      // Armed without a quorum service, only one host could go standalone.
      const isArmed = pageNext.arbiter !== null || mayStayArmed(host.config);
      if (isPreElected(right) || isPreElected(peerRight) || !isArmed) return "pre-elected";
      if (right === "open" && peerRight === "open") return isAtLevel(host) ? "duplex" : "joining";
    }
    if (verdict.kind === "redirect") return "redirect";
    if (verdict.kind === "resync" && !isResyncBackingOff(host, session))
      return verdict.source === host.config.host ? "resync-source" : "resync-target";
  }
  if (pageNext.copy === "behind" || pageNext.copy === "inconsistent") return "resync-target";
  if (right === "sole") return "simplex";
  return vm.kind === "running" ? "suspended" : "blocked";
}

function isPreElected(right: string): boolean {
  return right === "elected" || right === "ceded";
}
