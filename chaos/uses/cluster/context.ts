/**
 * What request handlers and the status code can use of a live cluster: one that `faultline up`
 * keeps running. `ClusterService` implements it.
 */

import type { GuestDefinition } from "../../../harness/guests/guest.ts";
import type { RealRig } from "../../../harness/rig/rig.ts";
import type { Level } from "../../plan/system.ts";
import type { HandFaults } from "../../run/steps/by-hand.ts";
import type { MachineLog } from "./alerts/machine-log.ts";
import type { IncidentWatch } from "./incidents/watch.ts";

export interface LiveContext {
  readonly name: string;
  /** The harness's handle on the cluster's processes and links. */
  readonly rig: RealRig;
  /** The faults that the user has injected. */
  readonly faults: HandFaults;
  readonly incidents: IncidentWatch;
  readonly machine: MachineLog;
  /** The level that the cluster started with. */
  readonly level: number;
  /** By VM, the level that was last requested. */
  readonly levels: Map<string, number>;
  /** Fibre length over straight-line distance. */
  readonly routeFactor: number;
  /** The unit in which the user gave the distance. */
  readonly unit: "mi" | "km";
  /** What the VMs run. */
  readonly guest: GuestDefinition;
  /** The folder with the hosts' disks. Undefined if they are elsewhere, as in Docker volumes. */
  readonly dataDir?: string | undefined;
  /** The name of the Compose project, if this is its controller. */
  readonly project?: string | undefined;
  /** With its token. Null without a web console. */
  readonly consoleUrl: string | null;
  /** Runs `act` after all earlier ones. Calls that change the rig must not overlap. */
  exclusive<Value>(act: () => Promise<Value>): Promise<Value>;
  /**
   * Schedules a restart at this level for when the cluster stops. Undefined if it cannot restart.
   */
  readonly planRestart: ((level: Level) => void) | undefined;
  /** Makes `ClusterService.run` return. */
  stop(): void;
}
