/**
 * The messages between commands such as `status` and the `faultline up` process that runs a
 * cluster. They travel as JSON over HTTP, on the cluster's own address.
 */

import type { DrStatus } from "../../../../harness/record/dr.ts";
import type { Incident } from "../../../../harness/record/incidents.ts";
import type { Micros } from "../../../../harness/record/types.ts";
import type { ClientAddress } from "../../../../harness/rig/client.ts";
import type { HostView } from "../../../../harness/rig/rig.ts";
import type { Capacity, Unreachable } from "../../../../harness/rig/system.ts";
import { HarnessError, type SentError } from "../../../../harness/support/errors.ts";
import type { FaultView } from "../../../run/steps/by-hand.ts";

/** A request's name and its arguments. `chaos/uses/cluster/requests.ts` defines them. */
export interface ControlRequest {
  readonly op: string;
  readonly [argument: string]: unknown;
}

/** See docs/reference/health.md. `code`, `detail` and `hint` are absent for state `ok`. */
export interface HostHealth {
  readonly host: string;
  readonly components: readonly {
    readonly name: string;
    readonly state: "ok" | "degraded" | "failed";
    readonly code?: string;
    readonly detail?: string;
    readonly hint?: string;
    /** With `disk-dead`: the disk's file system has no space left. */
    readonly isFull?: true;
  }[];
}

export type ProbeAnswer = "serving" | "not-serving" | "not-checked";

/** Whether the request file's reads can find lost writes. */
export interface ReadsStatus {
  /** `testing` until their proof has ended. An incident before that is not checked. */
  readonly state: "testing" | "ready" | "not-checked";
  /** The names of those that are used. */
  readonly reads: readonly string[];
  /** Why the others are not. */
  readonly notes: readonly string[];
}

export interface ApplicationStatus {
  readonly site: string;
  /** Present with a request file. `not-checked` until the first write is acknowledged. */
  readonly writes?: ProbeAnswer;
  /** Present with a request file. */
  readonly readBack?: ReadsStatus;
  /** Why the last write failed. */
  readonly error?: string;
  /** The guest does not reply at the application's site, or no write is acknowledged. */
  readonly isDown: boolean;
}

export interface MemberStatus {
  readonly name: string;
  readonly state:
    | "stopped"
    | "waiting"
    | "running"
    | "healthy"
    | "unhealthy"
    | "restarting"
    | "left-down"
    | "completed"
    | "exited";
  /** It runs, is healthy if it has a health check, and has stopped restarting. Or it has completed. */
  readonly isUp: boolean;
  /** How often it has exited in this boot. Absent if never. */
  readonly exits?: number;
  /** Present while it is restarting, and once it has exited. */
  readonly exitStatus?: number;
  /** This boot has dropped its writable layer, because its image or settings had changed. */
  readonly isRecreated?: true;
}

export interface VmStatus {
  readonly vm: string;
  /** Null for an unprotected VM. */
  readonly level: number | null;
  /** The host that serves the VM, if any. */
  readonly active: string | null;
  /** Clients at some site get replies. */
  readonly serving: boolean;
  /** Why the probe cannot tell whether the guest serves. `serving` then rests on less evidence. */
  readonly unchecked?: "no-ping" | "no-login";
  /** Another host has the VM's data, or in a pool room for it. */
  readonly inSync?: boolean;
  /** Clients would be served after the loss of either host. */
  readonly redundant: boolean;
  /** The services of a compose guest, in the order of their start. */
  readonly members?: readonly MemberStatus[];
  /** Present while an image is down at its own request. */
  readonly power?: { readonly state: "rebooting" | "off"; readonly host: string };
  /** Null unless a resync is running. */
  readonly resyncPercent: number | null;
  readonly health?: readonly HostHealth[];
  readonly clients: ClusterStatus["clients"];
  readonly hosts: readonly HostView[];
}

export interface ClusterAlert {
  readonly code: string;
  readonly details: readonly string[];
  /** What to do. Commands stand in backticks, as `faultline heal`. */
  readonly hint: string;
  /** It reports a recent event, which may be over. */
  readonly isPast?: boolean;
}

export interface ClusterStatus {
  /** Present for a cluster with a recovery site. */
  readonly dr?: DrStatus;
  /** Only at Level 1: the spare capacity of the pool of hosts. */
  readonly pool?: Capacity;
  readonly name: string;
  /** The protection level last requested for the VM. */
  readonly level: number;
  readonly vm: string;
  readonly vms?: readonly VmStatus[];
  /** Present if the guest is a compose service, or has a request file. */
  readonly application?: ApplicationStatus;
  /** Present if the links add a distance between two sites. `unit` is the user's. */
  readonly distance?: NonNullable<Incident["distance"]>;
  readonly proxy: string;
  /** Microseconds since the cluster began starting. */
  readonly now: Micros;
  readonly hosts: readonly HostView[];
  /** Processes that are stopped, or whose container is paused. */
  readonly paused?: readonly string[];
  /** Those of `paused` that stand for a machine without power. */
  readonly unpowered?: readonly string[];
  /** Processes that run, but have not replied for a second. */
  readonly unreachable?: readonly Unreachable[];
  readonly others: readonly { readonly name: string; readonly alive: boolean }[];
  readonly clients: readonly ClientAddress[];
  readonly faults: readonly FaultView[];
  readonly alerts?: readonly ClusterAlert[];
  /** The last ones, oldest first. */
  readonly incidents?: readonly Incident[];
  readonly runDir: string;
}

export type ControlAnswer =
  | { readonly ok: true; readonly value: unknown }
  | ({ readonly ok: false } & SentError);

export function unknownRequest(why: string): HarnessError {
  const hint = "The command and the cluster may be of different versions.";
  return new HarnessError("BAD_SCENARIO", `no such request: ${why}`, { hint });
}

/** Header that carries the cluster's secret. */
export const SECRET_HEADER = "x-faultline-secret";
