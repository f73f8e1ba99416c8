/** What the simulator needs of a host core, so that a changed one can stand in its place. */
import type { HostConfig, HostEffect, HostEvent } from "../../node/core/pair/contract/contract.ts";
import { createHost } from "../../node/core/pair/host/host.ts";
import type { HostPeek } from "../../node/core/pair/host/peek.ts";
import type { Instant } from "../../node/core/units.ts";
import type { Micros } from "../record/types.ts";
import type { HostClock } from "./host-clock.ts";

export interface Core {
  step(event: HostEvent): readonly HostEffect[];
  peek(): HostPeek;
}

type WithoutTime<Event> = Event extends unknown ? Omit<Event, "now" | "wallMs"> : never;
/** An event before the host's clocks were read for it. */
export type HostInput = WithoutTime<HostEvent>;

/** The time is set in the event itself, which is of this step alone: copying every event takes longer than many a step. */
export function stepAt(
  core: Core,
  event: HostInput,
  clock: HostClock,
  at: Micros,
): readonly HostEffect[] {
  const timed = event as HostEvent & { now: Instant; wallMs: number };
  timed.now = clock.read(at);
  timed.wallMs = clock.wall(at);
  return core.step(timed);
}

export type MakeCore = (config: HostConfig) => Core;

export const makeCore: MakeCore = (config) => createHost(config);
