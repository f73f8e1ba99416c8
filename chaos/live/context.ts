/** What request handlers and status fields know about a live cluster. */
import type { RealRig } from "../../harness/rig/rig.ts";
import type { GuestDefinition } from "../../harness/systems/vm/guests/guest.ts";
import type { Level } from "../plan/system.ts";
import type { HandFaults } from "../run/timeline/by-hand.ts";

export interface LiveContext {
  readonly name: string;
  readonly rig: RealRig;
  readonly faults: HandFaults;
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
  /** With its token. Null without a web console. */
  readonly consoleUrl: string | null;
  /** Runs `act` after all earlier ones. Calls that change the rig must not overlap. */
  exclusive<Value>(act: () => Promise<Value>): Promise<Value>;
  /** Has the cluster start again at this level once it stops. Undefined if it cannot. */
  readonly planRestart: ((level: Level) => void) | undefined;
  /** Makes `ClusterService.run` return. */
  stop(): void;
}
