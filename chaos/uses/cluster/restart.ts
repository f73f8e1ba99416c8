/**
 * What the controller of a Compose cluster takes over from the one before. `docker compose up`
 * replaces the controller when a setting has changed, and the new one may restart the hosts.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PROXY_API, STATE } from "../../../harness/bed/compose/layout.ts";
import { isAnnouncement, nameOf } from "../../../harness/check/shared/events.ts";
import { concerns } from "../../../harness/record/by-vm.ts";
import { notChecked, type StoredIncident } from "../../../harness/record/incidents.ts";
import type { Micros, RunEvent } from "../../../harness/record/types.ts";

const DISTANCE_FILE = join(STATE, "distance");
const PROXY_WITHIN_MS = 1_000;

/** An `up` without the variable keeps the distance, so that it does not undo an earlier one. */
export function distanceToKeep(variable: string | undefined): string {
  if (variable) return variable;
  return (existsSync(DISTANCE_FILE) && readFileSync(DISTANCE_FILE, "utf8")) || "0mi";
}

/** Call it once the cluster has accepted the distance. */
export function keepDistance(distance: string): void {
  if (distance !== distanceToKeep(undefined)) writeFileSync(DISTANCE_FILE, distance);
}

/** Call it before the links are made. Toxiproxy stores none, so after `down` it has none. */
export async function wasRunning(): Promise<boolean> {
  const url = `http://${PROXY_API.address}:${PROXY_API.port}/proxies`;
  try {
    const reply = await fetch(url, { signal: AbortSignal.timeout(PROXY_WITHIN_MS) });
    return Object.keys((await reply.json()) as object).length > 0;
  } catch {
    return false;
  }
}

interface Start {
  readonly vm: string;
  readonly events: readonly RunEvent[];
  readonly now: Micros;
  readonly isRedundant: boolean;
}

/**
 * For a cluster that was running. No probe has seen the restart, so its figures are lower bounds.
 * @returns undefined if a host has kept running: it replays its old events, with negative times
 */
export function restartIn({ vm, events, now, isRedundant }: Start): StoredIncident | undefined {
  const ofHosts = events.filter(({ source }) => nameOf(source, "host") !== null);
  const from = ofHosts.reduce((first, { at }) => Math.min(first, at), now);
  if (from < 0 || ofHosts.length === 0) return undefined;
  const servedAt = ofHosts.find((event) => isAnnouncement(event) && concerns(event, vm))?.at ?? now;
  return {
    vm,
    startedAt: new Date(Date.now() - (now - from) / 1_000).toISOString(),
    causes: ["restart by docker compose up"],
    state: "over",
    isPartial: true,
    downtimeMs: (servedAt - from) / 1_000,
    downtimeBySiteMs: {},
    resolutionMs: 0,
    writes: notChecked("the controller restarted too"),
    peakBlocks: null,
    redundantMs: isRedundant ? (now - from) / 1_000 : null,
    redundancyLosses: 1,
    curve: [],
  };
}
