/**
 * Faults that cut links. A probe here is a test message or connection that the harness sends over a
 * link to prove the cut. A toxic is Toxiproxy's term for a rule that disturbs a connection. The
 * A-links are the hosts' two replication links, and `mgmt` is a third path for heartbeats. A cut
 * refuses connections, drops bytes (`blackhole`), or holds them until the heal (`jam`).
 */
import * as v from "valibot";
import { HarnessError } from "../../harness/support/errors.ts";
import { duration } from "../../harness/support/input/quantities.ts";
import { ALL_LINKS, OUTAGE_MS } from "./column.ts";
import { defineFault, type HealPart, span } from "./fault.ts";
import { cutLinks } from "./link-cuts.ts";
import {
  CUT_FLAG,
  itsLinks,
  LINK_FLAGS,
  type LinkTargetSpec,
  linkTargetEntries,
  resolveLinks,
} from "./link-target.ts";
import { ANY_HOST, type Places, resolveAnyHost, targetSchema } from "./target.ts";

const { on, channels } = linkTargetEntries;

/**
 * Takes links down in both directions. Both ends notice immediately: connections close and new ones
 * are refused.
 */
export const refuseLink = defineFault({
  name: "refuse-link",
  summary: "takes links down so that both ends notice at once",
  effect: {
    local: "the proxy is disabled: connections get FIN, new ones ECONNREFUSED",
    sim: "connections close at once, and new ones are refused",
  },
  proves: "every link refused a probe",
  fields: { on, channels },
  flags: { channels: LINK_FLAGS.channels },
  targets: { on: resolveLinks },
  impairs: itsLinks,
  disrupts: "stops",
  inject: async (spec, rig) => cutLinks(resolveLinks(spec, rig), "refuse", rig),
});

/**
 * Silently drops traffic on links. Healing closes their connections, because the dropped bytes
 * cannot be recovered.
 */
export const blackholeLink = defineFault({
  name: "blackhole-link",
  summary: "silently drops traffic on links, one way or both",
  effect: {
    local: "a `timeout` toxic of 0 drops bytes but passes FIN. Healing closes the connections",
    sim: "bytes are dropped. Healing closes the connections",
  },
  proves: "every link passed a probe before the fault and dropped one during it",
  fields: linkTargetEntries,
  flags: LINK_FLAGS,
  words: { phrase: "starts to drop traffic", noun: "cut" },
  columns: [
    {
      name: "cut",
      place: 4,
      title: "is cut off",
      fields: { ...ALL_LINKS, forMs: OUTAGE_MS },
      isQuick: true,
      needsLinks: true,
    },
  ],
  targets: { on: resolveLinks },
  impairs: itsLinks,
  disrupts: "stops",
  inject: async (spec, rig) => cutLinks(resolveLinks(spec, rig), "blackhole", rig),
});

/** Holds traffic on links. After the heal all of it arrives, late. */
export const jamLink = defineFault({
  name: "jam-link",
  summary: "holds traffic on links until healed, one way or both",
  effect: {
    local:
      "a `latency` toxic of 23 days queues bytes in the proxy and kernel. Healing delivers them in order",
    sim: "bytes queue. Healing delivers them in order",
  },
  proves: "every link passed a probe before the fault and held one during it",
  fields: linkTargetEntries,
  flags: LINK_FLAGS,
  targets: { on: resolveLinks },
  impairs: itsLinks,
  disrupts: "stops",
  inject: async (spec, rig) => cutLinks(resolveLinks(spec, rig), "jam", rig),
});

/** A real proxy needs some tens of milliseconds to change a set of links. */
const phaseMs = v.optional(duration({ min: 50 }), 500);

export const flapLink = defineFault({
  name: "flap-link",
  summary: "takes links down and up in turn, starting with down, for a given time",
  effect: { local: "applies and heals the named cut (default `refuse`)", sim: "the same" },
  proves: "every link stopped traffic while it was down",
  fields: {
    on: linkTargetEntries.on,
    channels: linkTargetEntries.channels,
    cut: v.optional(v.picklist(["refuse", "blackhole", "jam"]), "refuse"),
    downMs: phaseMs,
    upMs: phaseMs,
    forMs: span,
  },
  flags: {
    channels: LINK_FLAGS.channels,
    cut: CUT_FLAG,
    downMs: {
      flag: "--down <time>",
      help: "length of each outage (default: 500ms)",
      parse: "duration",
    },
    upMs: { flag: "--up <time>", help: "time between outages (default: 500ms)", parse: "duration" },
  },
  targets: { on: resolveLinks },
  impairs: itsLinks,
  disrupts: "degrades",
  async inject(spec, rig) {
    const { cut, downMs, upMs, forMs } = spec;
    if (forMs === 0) {
      throw new HarnessError("BAD_SCENARIO", "flap-link needs a duration", {
        hint: "Give it --for 5s, or `forMs: 5000`.",
      });
    }
    const target = resolveLinks(spec, rig);
    const first = await cutLinks(target, cut, rig);
    let current = first;
    const up = (): Promise<void> => current.heal();
    const down = async (): Promise<void> => {
      current = await cutLinks(target, cut, rig);
    };
    const parts: HealPart[] = [];
    for (let afterMs = downMs; afterMs < forMs; afterMs += upMs + downMs) {
      parts.push({ afterMs, heal: up });
      if (afterMs + upMs < forMs) parts.push({ afterMs: afterMs + upMs, heal: down });
    }
    const isReplaced = (): boolean => current.isReplaced?.() === true;
    return { ...first, parts, healAfterMs: forMs, heal: up, isReplaced };
  },
});

/**
 * Cuts a host off from its peer and the quorum services in both directions, but leaves its LAN up.
 * Clients still reach the isolated host, so two hosts could serve at once.
 */
export const isolateHost = defineFault({
  name: "isolate-host",
  summary: "cuts a host off from its peer and the quorum services, but not its clients",
  effect: {
    local: "the named cut on its A-links, mgmt and quorum links",
    sim: "the same",
  },
  proves: "every link stopped a probe",
  fields: {
    on: targetSchema,
    /** How the links are cut. */
    cut: v.optional(v.picklist(["refuse", "blackhole", "jam"]), "blackhole"),
  },
  flags: { cut: CUT_FLAG },
  words: { phrase: "is cut off from the others", noun: "isolation" },
  takesOut: "silences",
  targets: ANY_HOST,
  impairs: ({ on }, places) => itsLinks(allButLan(on, places), places),
  disrupts: "stops",
  inject({ on, cut }, rig) {
    const target = resolveAnyHost(on, rig);
    const { links } = resolveLinks(allButLan(target, rig), rig);
    return cutLinks({ name: target, links }, cut, rig);
  },
});

function allButLan(on: string, { topology }: Places): LinkTargetSpec {
  return {
    on,
    channels: topology.links
      .map(({ channel }) => channel)
      .filter((channelName) => channelName !== "lan"),
  };
}
