/**
 * Compares the settings on which both hosts must agree. Each host sends `settingsOf` in its
 * handshake and passes the peer's to `compareSettings`. A difference degrades the `config`
 * component.
 */

import type { ReportedState } from "../contract/frames.ts";
import type { HostState } from "../state/host-state.ts";

export function settingsOf({ config, policy }: HostState): NonNullable<ReportedState["settings"]> {
  const { preferred, peerLoss, release, mismatch, services, timing } = config;
  const all = {
    preferred,
    peerLoss,
    release,
    mismatch,
    quorum: services.join(",") || "none",
    lease: timing.lease,
    failureTimeout: timing.silence,
    ...policy,
  };
  return Object.entries(all).map(([name, value]) => [name, String(value)]);
}

export function compareSettings(host: HostState, peer: ReportedState): void {
  const peerSettings = new Map(peer.settings);
  const differences = settingsOf(host)
    .filter(([name, value]) => (peerSettings.get(name) ?? value) !== value)
    .map(
      ([name, value]) => `${name} is ${value} here and ${peerSettings.get(name)} on ${peer.host}`,
    );
  if (peer.machine.guest !== host.config.machine.guest)
    differences.push(`${peer.host} runs another build of the guest`);
  host.validation.settingsDiffer = differences.length > 0 ? differences.join("; ") : null;
}
