/**
 * The simulator's interface to a host core, the state machine that implements a host's protocol. A
 * core takes one event per step and returns the effects to perform. Tests substitute their own.
 */

import { withDisasterRecovery } from "../../../../node/core/dr/host/dr-host.ts";
import type {
  HostConfig,
  HostEffect,
  HostEvent,
} from "../../../../node/core/pair/contract/contract.ts";
import { ChecksumFeed } from "../../../../node/core/pair/host/checksum-feed.ts";
import { createHost, type HostCore } from "../../../../node/core/pair/host/host.ts";
import type { Instant } from "../../../../node/core/units.ts";
import type { Draws } from "../../../bed/sim/draws.ts";
import type { HostClock } from "../../../bed/sim/host-clock.ts";
import type { Micros } from "../../../record/types.ts";
import type { DivergenceMeter } from "../../../vm/divergence/meter.ts";
import type { HostInput } from "../../../vm/sim/host-input.ts";

export type { HostCore as Core, HostInput };

/**
 * Runs one step. It adds the host's time to the event in place, because a copy would cost more than
 * many steps do.
 */
export function stepAt(
  core: HostCore,
  event: HostInput,
  clock: HostClock,
  at: Micros,
): readonly HostEffect[] {
  const timed = event as HostEvent & { now: Instant; wallMs: number };
  timed.now = clock.read(at);
  timed.wallMs = clock.wall(at);
  return core.step(timed);
}

export type MakeCore = (config: HostConfig) => HostCore;

export const makeCore: MakeCore = (config) => withDisasterRecovery(createHost(config), config);

/** Makes cores that report each durable write to the meter at once. */
export function metered(make: MakeCore, meter: DivergenceMeter, now: () => Micros): MakeCore {
  return (config) => {
    const core = make(config);
    const feed = new ChecksumFeed(core.peek(), config.volumes, 0);
    return {
      peek: () => core.peek(),
      step(event) {
        const effects = core.step(event);
        const report = feed.observe(event, effects);
        if (report !== null) meter.take(config.host, report, now());
        else if (event.kind === "tick") meter.sampleIfDue(now());
        return effects;
      },
    };
  };
}

const IDS_AT_ONCE = 32;

export function drawIds(draws: Draws): readonly string[] {
  return Array.from({ length: IDS_AT_ONCE }, () => draws.id());
}
