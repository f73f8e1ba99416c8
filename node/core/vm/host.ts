/**
 * What a running VM needs from its host. This folder runs a machine (one host's instance of the VM)
 * and talks to the network switches. It serves both a host of a mirrored pair and a host of a pool
 * on shared storage. Each passes itself as a `VmHost`, and decides when input may be accepted and
 * when writes are durable.
 */
import type { Generation, HostId, RandomId, SwitchId, VmBoot, VmId } from "../identity.ts";
import { invariant } from "../invariant.ts";
import type { BootBlock, Entry } from "../machine/entry.ts";
import type { HostMark } from "../marks.ts";
import type { ToSwitch } from "../switch/frames.ts";
import type { Instant, Milliseconds } from "../units.ts";
import type { Lan } from "./lan.ts";
import type { WallClock } from "./wall.ts";

export type VmNote =
  | {
      readonly what: "vm";
      readonly state:
        | "booting"
        | "ready"
        | "announced"
        | "suspended"
        | "resumed"
        | "stopped"
        | "trapped";
      readonly boot: string;
      readonly why: string;
    }
  | { readonly what: "console"; readonly boot: string; readonly line: string }
  | { readonly what: "alert"; readonly code: string; readonly detail: string };

export type VmEffect =
  | {
      readonly kind: "send-switch";
      readonly switch: SwitchId;
      readonly conn: number;
      readonly frame: ToSwitch;
      /** The A-link of `conn`, if the frame goes through the peer (pair/contract/bridged.ts). */
      readonly bridge?: string;
    }
  /** Starts a machine in place of any other. `machine-ready` follows after at least `delay`. */
  | {
      readonly kind: "machine-start";
      readonly vmBoot: VmBoot;
      readonly blocks: readonly BootBlock[];
      readonly delay: Milliseconds;
    }
  /** Executes entries, one batch at a time. `machine-result` follows. */
  | { readonly kind: "machine-run"; readonly vmBoot: VmBoot; readonly entries: readonly Entry[] }
  /** Drops the machine, its memory and any results in flight. */
  | { readonly kind: "machine-stop" }
  | { readonly kind: "need-ids" }
  /** Counts a coverage point. */
  | { readonly kind: "mark"; readonly mark: HostMark };

export interface VmHost {
  readonly config: { readonly vm: VmId; readonly host: HostId };
  readonly now: Instant;
  /** The host's data generations. Switches send clients to the host that announces the highest. */
  readonly page: { readonly gen: Generation | null; readonly history: readonly Generation[] };
  readonly lan: Readonly<Lan>;
  readonly wall: WallClock;
  readonly ids: RandomId[];
  readonly out: { push(effect: VmEffect | { readonly kind: "note"; readonly note: VmNote }): void };
}

export function noteVm(host: VmHost, note: VmNote): void {
  host.out.push({ kind: "note", note });
}

export function markCoverage(host: VmHost, name: HostMark): void {
  host.out.push({ kind: "mark", mark: name });
}

/** Half of what a driver supplies at a time, and more than one step uses. */
const IDS_LOW = 16;

/** Takes one of the random ids that the driver supplies, and asks for more when they run low. */
export function drawId(host: VmHost): RandomId {
  const id = host.ids.pop();
  invariant(id !== undefined, "the stock of ids never runs out within a step");
  if (host.ids.length === IDS_LOW) host.out.push({ kind: "need-ids" });
  return id;
}
