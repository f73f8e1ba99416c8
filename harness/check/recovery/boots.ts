/**
 * Holds the probe's replies against the boots of the VM. A guest answers nobody while it boots, so a
 * reply in that time comes from an earlier instance, and would cut the outage in two.
 */
import { eventsNamed } from "../../record/events.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import { faultsOf, healedAt, isAnnouncement, nameOf } from "../shared/events.ts";
import { milliseconds } from "../shared/wording.ts";
import { siteClocksIn } from "../sites/site-clocks.ts";
import { type Gap, lengthOf } from "./gaps.ts";

/** From its start until the host or a switch reports its announcement. */
export interface Boot extends Gap {
  /** From then on, no host that ran the VM earlier can have sent a reply. Infinite if one lives. */
  readonly silentFrom: Micros;
}

interface Instance {
  readonly host: string;
  exitAt: Micros;
}

/**
 * Every boot of one VM but its first, shortened by the error of the sites' clocks. A boot is left
 * out while a recovery site serves in the pair's place.
 */
export function rebootsIn(events: readonly RunEvent[]): readonly Boot[] {
  const errorUs = Math.max(0, ...siteClocksIn(events).map((clock) => clock.errorUs));
  const roles = eventsNamed(events, "dr-role").filter(({ site }) => site === "recovery");
  const isServedElsewhere = (at: Micros): boolean =>
    roles.findLast((change) => change.at <= at)?.role === "active";
  const starts = new Map<unknown, Micros>();
  const boots: (Gap & { readonly earlier: readonly Instance[] })[] = [];
  // The last instance on each host, the newest last.
  let instances: readonly Instance[] = [];
  const relevant = events.filter(
    (event) => ["vm", "announce"].includes(event.what) || isEnd(event),
  );
  for (const event of relevant.sort((left, right) => left.at - right.at)) {
    const { what, state, boot, at } = event;
    const host =
      nameOf(event.source, "host") ?? String(event.host ?? event.process ?? event.target);
    const own = instances.find((instance) => instance.host === (nameOf(host, "host") ?? host));
    if (isEnd(event) && own !== undefined) own.exitAt = Math.min(own.exitAt, at);
    if (state === "booting") starts.set(boot, at);
    if (what !== "announce" && !isAnnouncement(event)) continue;
    const others = instances.filter((instance) => instance !== own);
    const from = starts.get(boot);
    starts.delete(boot);
    if (from !== undefined && instances.length > 0 && !isServedElsewhere(at)) {
      const earlier = own === instances.at(-1) ? instances : others;
      boots.push({ from: from + errorUs, to: at - errorUs, earlier });
    }
    if (what === "vm") instances = [...others, { host, exitAt: Number.POSITIVE_INFINITY }];
  }
  const faults = eventsNamed(events, "fault");
  const spans = faultsOf(faults).map((fault) => ({ ...fault, to: healedAt(fault, faults) }));
  return boots.map(({ from, to, earlier }) => {
    const exitAt = Math.max(...earlier.map((instance) => instance.exitAt));
    // A slow link or a stalled switch can still hold what the host sent while it lived.
    const mayHold = spans.some(({ fault, target, ...span }) => {
      const isOnSender = earlier.some(({ host }) => host === target.split(" ")[0]);
      const holds = fault === "delay-link" || (fault === "pause-host" && !isOnSender);
      return holds && span.at < to && span.to > exitAt;
    });
    return { from, to, silentFrom: mayHold ? Number.POSITIVE_INFINITY : Math.max(from, exitAt) };
  });
}

/** A host at a site without power is dead from the cut on, although its process ends at the heal. */
function isEnd({ what, fault, state }: RunEvent): boolean {
  return (
    what === "exit" || (what === "fault" && fault === "cut-site-power" && state === "injected")
  );
}

/**
 * The rule that a reply breaks, if no running guest can have sent it.
 * @param delayUs how long a reply can take to reach the client
 */
export function ruleBrokenByReply(at: Micros, boot: Boot, delayUs: Micros): string | null {
  if (at <= boot.silentFrom + delayUs || at >= boot.to) return null;
  const when = `${milliseconds(at - boot.from)} ms into a boot of ${milliseconds(lengthOf(boot))} ms`;
  return `an outage is no shorter than its boot, but a dead host's reply arrived ${when}`;
}

/** Whether the clients' requests went to services in front of the guest, which may cache or queue. */
export function hasServicesInFront(events: readonly RunEvent[], byDefault: boolean): boolean {
  const application = eventsNamed(events, "application").at(-1);
  return application === undefined ? byDefault : application.services?.length !== 0;
}
