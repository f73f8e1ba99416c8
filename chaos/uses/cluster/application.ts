/**
 * The application of a live cluster: the user's services that depend on the guest. It has a site,
 * and with a request file the cluster measures its downtime and its lost writes.
 */

import { OUTLINE_VARIABLE, type Outline } from "../../../harness/guests/compose/manifest/layout.ts";
import { applicationSiteOf } from "../../../harness/guests/compose/project/application.ts";
import { configuredGuestOf } from "../../../harness/guests/registry.ts";
import type { ClusterSpec, RealRig, SiteName } from "../../../harness/rig/rig.ts";
import { guestEndpoint, KV_CLIENT } from "../../../harness/workload/clients/guest-endpoint.ts";
import { requestFileAt } from "../../../harness/workload/requests/syntax/file.ts";
import { invariant } from "../../../node/core/invariant.ts";
import type { Fact } from "../../../reports/model/fact.ts";
import { halfDoneInAll, lostWritesInAll } from "../../../reports/model/game-day.ts";
import { servicesOfMembers } from "../../run/compose/services.ts";
import type { ClusterStatus } from "./control/control.ts";
import type { WriteCheckSetting } from "./writes/write-check.ts";

export interface LiveApplication {
  readonly site: SiteName;
  /** Present with a request file. */
  readonly requests?: Omit<WriteCheckSetting, "isEmulated">;
}

/**
 * Undefined unless the guest is a compose service, or has a request file.
 * @param requestFile the path of a loaded request file
 */
export function liveApplicationOf(
  rig: RealRig,
  spec: ClusterSpec,
  requestFile: string | undefined,
  env: Readonly<Record<string, string | undefined>>,
): LiveApplication | undefined {
  const guest = configuredGuestOf(spec);
  const isService = guest.hasApplication === true;
  if (!isService && requestFile === undefined) return undefined;
  const site = isService ? applicationSiteOf(spec) : "a";
  if (requestFile === undefined) return { site };
  const address = rig.clients()[site === "a" ? 0 : 1];
  invariant(address !== undefined, "the application's site has a switch");
  // The requests use its address and its tunnel, and never the guest's client.
  const endpoint = guestEndpoint(address, guest.client ?? KV_CLIENT, () => undefined);
  const target = { ...endpoint, services: servicesOfMembers(rig) };
  const outline = JSON.parse(env[OUTLINE_VARIABLE] ?? "{}") as Partial<Outline>;
  const services = outline.takesCommands === true ? (outline.members ?? []) : [];
  const file = requestFileAt(requestFile);
  return { site, requests: { file, clock: rig.clientClock, target, services } };
}

/** The application's rows in `status`, and its cards in the console. */
export function applicationFacts(status: ClusterStatus): readonly Fact[] {
  return [...servingFacts(status), ...lostWriteFacts(status)];
}

/** The sum of the recorded incidents, or before the first one whether they will be checked. */
function lostWriteFacts({ application, incidents = [] }: ClusterStatus): readonly Fact[] {
  if (application?.readBack === undefined) return [];
  const { state, reads, notes } = application.readBack;
  const label = "lost writes";
  const remarks = {
    testing: ["the reads are being tested"],
    ready: [`checked by ${reads.join(", ")}`, ...notes],
    "not-checked": notes,
  }[state];
  if (incidents.length > 0) {
    const total = lostWritesInAll(incidents);
    const halfDone = { ...halfDoneInAll(incidents), label: "half done" };
    const lost = { ...total, detail: [total.detail, ...remarks].join("; ") };
    return halfDone.tone === "fail" ? [lost, halfDone] : [lost];
  }
  const detail = remarks.join("; ");
  if (state === "ready") return [{ label, value: "no incident yet", detail }];
  return [{ label, value: "not checked", detail, tone: "unknown" }];
}

function servingFacts({ application }: ClusterStatus): readonly Fact[] {
  if (application === undefined) return [];
  const { site, writes, error = "no reply", isDown } = application;
  const label = "application";
  const where = `at site ${site}`;
  if (isDown) {
    const why = writes === "not-serving" ? `writes fail: ${error}` : "the guest does not reply";
    return [{ label, value: "not serving", detail: `${where}; ${why}`, tone: "fail" }];
  }
  if (writes === undefined) return [{ label, value: where, detail: "its writes are not measured" }];
  if (writes === "serving") return [{ label, value: "serving", detail: where, tone: "pass" }];
  const detail = `${where}; no write has been acknowledged yet: ${error}`;
  return [{ label, value: "not checked", detail, tone: "unknown" }];
}
