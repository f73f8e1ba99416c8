/** Finds the site that a step takes away from its clients. */
import type { ClusterSpec, SiteName } from "../../harness/rig/rig.ts";
import { systemOf } from "../../harness/systems/registry.ts";
import { faultOf } from "../faults/registry.ts";

/** The steps that are known before the run to take a site away, for good or for a time. */
export function sitesTakenBy<Step extends object>(
  actions: readonly Step[],
  spec: ClusterSpec,
): readonly { readonly step: Step; readonly site: SiteName }[] {
  const [a = "", b = ""] = systemOf(spec).topology(spec).hosts;
  const fixed = { [a]: a, [b]: b, "site-a": a, "site-b": b };
  const atStart = { ...fixed, active: spec.preferred, standby: spec.preferred === a ? b : a };
  return actions.flatMap((step, index) => {
    // An earlier step may have exchanged the roles.
    const hosts: Readonly<Record<string, string>> = index === 0 ? atStart : fixed;
    const site = siteTakenBy(step, "on" in step ? hosts[String(step.on)] : undefined, spec);
    return site === null ? [] : { step, site };
  });
}

/** The site that a step takes away when it hits this host, if any. */
function siteTakenBy(step: object, host: string | undefined, spec: ClusterSpec): SiteName | null {
  if (!("fault" in step) || host === undefined) return null;
  const topology = { ...systemOf(spec).topology(spec), quorumSite: spec.quorumSite };
  const places = { topology, resolve: () => host };
  return faultOf(String(step.fault))?.strands?.({ ...step, on: host }, places) ?? null;
}
