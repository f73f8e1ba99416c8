/**
 * States how a takeover starts the members of a compose guest, and what a reboot under Docker would do
 * differently. `init` and the result use the same sentences.
 */

import { eventsNamed } from "../../record/events.ts";
import type { BootPlan } from "../../record/members.ts";
import type { RunEvent } from "../../record/types.ts";
import { grouped } from "../shared/wording.ts";
import { guestStarts } from "./guest-starts.ts";

type Members = BootPlan["members"];

export interface BootRemarks {
  readonly warnings: readonly string[];
  readonly notes: readonly string[];
}

const namesOf = (members: Members): string => members.map(({ name }) => name).join(", ");

/** A job has completed before a reboot, and need not start again. */
function unstartedOf(members: Members): Members {
  return members.filter(({ isJob, startsAfterReboot }) => !isJob && !startsAfterReboot);
}

/** Those that Docker would start, and that wait for a server, if only through a job. */
function dependantsOf(members: Members): Members {
  const servers = new Set(members.filter(({ isJob }) => !isJob).map(({ name }) => name));
  const waiting = new Set<string>();
  for (const { name, needs } of members)
    if (Object.keys(needs).some((need) => servers.has(need) || waiting.has(need)))
      waiting.add(name);
  return members.filter(
    ({ name, startsAfterReboot }) => startsAfterReboot && servers.has(name) && waiting.has(name),
  );
}

/** One line, or none if a reboot under Docker would start the members alike. */
export function describeBoot({ order, members }: BootPlan): readonly string[] {
  const unstarted = namesOf(unstartedOf(members));
  const dependants = namesOf(dependantsOf(members));
  const effects = [
    ...(unstarted === "" ? [] : [`leaves ${unstarted} down (no restart policy)`]),
    ...(dependants === "" ? [] : [`ignores the depends_on of ${dependants}`]),
  ].join(", and ");
  if (order === "docker")
    return [`A takeover boots as Docker does after a reboot${effects && `: it ${effects}`}.`];
  if (effects === "") return [];
  return [
    `A takeover boots as \`docker compose up\` does. After a real reboot, Docker ${effects}. To test that, add --option boot=docker.`,
  ];
}

/** Each wait for a health check lasts up to one interval longer, and those of a chain add up. */
function describeHealthIntervals({ order, members }: BootPlan): readonly string[] {
  type Wait = { readonly name: string; readonly ms: number };
  const totalOf = (chain: readonly Wait[]): number => chain.reduce((sum, { ms }) => sum + ms, 0);
  const longestOf = (chains: readonly (readonly Wait[])[]): readonly Wait[] =>
    chains.reduce((best, chain) => (totalOf(chain) > totalOf(best) ? chain : best), []);
  const chains = new Map<string, readonly Wait[]>();
  for (const { name, needs } of members) {
    const through = members
      .filter((other) => Object.hasOwn(needs, other.name))
      .map((other) => [
        ...(chains.get(other.name) ?? []),
        ...(needs[other.name] === "healthy" && !other.isJob
          ? [{ name: other.name, ms: other.checkIntervalMs }]
          : []),
      ]);
    chains.set(name, longestOf(through));
  }
  const longest = longestOf([...chains.values()]);
  if (order === "docker" || longest.length === 0) return [];
  const timeOf = (ms: number): string =>
    ms % 1_000 === 0 ? `${ms / 1_000} s` : `${grouped(ms)} ms`;
  const steps = longest.map(({ name, ms }) => `${name} ${timeOf(ms)}`).join(", then ");
  return [
    `Docker's health intervals would add up to ${timeOf(totalOf(longest))} to a boot (${steps}). A takeover checks every 50 ms.`,
  ];
}

/** Says nothing unless the guest has booted again. A member that would stay down is a warning. */
export function remarksOnBoot(events: readonly RunEvent[]): BootRemarks {
  const { order, members: planned } = eventsNamed(events, "guest-boot")[0] ?? {};
  const servedAt = guestStarts(events)[0]?.at ?? Number.POSITIVE_INFINITY;
  const hasRebooted = eventsNamed(events, "guest-boot").some(({ at }) => at > servedAt);
  if (order === undefined || planned === undefined || !hasRebooted)
    return { warnings: [], notes: [] };
  const completions = eventsNamed(events, "guest-member").filter(
    ({ state }) => state === "completed",
  );
  const completed = new Set(completions.map(({ member }) => member));
  const members = planned.map((it) => ({ ...it, isJob: it.isJob || completed.has(it.name) }));
  const boot = describeBoot({ order, members });
  const intervals = describeHealthIntervals({ order, members });
  return unstartedOf(members).length > 0
    ? { warnings: boot, notes: intervals }
    : { warnings: [], notes: [...boot, ...intervals] };
}
