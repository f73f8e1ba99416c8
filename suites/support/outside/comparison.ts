/** Breaks a live cluster, and compares its incidents and `/healthz` with an outside client's times. */

import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { Test } from "tap";
import { idleFieldIn } from "../../../chaos/faults/registry.ts";
import { ClusterClient } from "../../../chaos/uses/cluster/client.ts";
import type { ClusterStatus } from "../../../chaos/uses/cluster/control/control.ts";
import type { Incident } from "../../../harness/record/incidents.ts";
import { faultline, waitFor } from "../command.ts";
import { processesWith } from "../native.ts";
import { statusOf } from "../vm-cluster.ts";
import { type Connect, OutsideClient, type Span } from "./client.ts";

/** Resolves when the failure is over. */
export type Failure = (cluster: ClusterClient, t: Test) => Promise<unknown>;

const FAILURE_MS = 3_500;
const SITES = ["a", "b"];
/** From the manual: the shortest outage, and how long `/healthz` waits for a reply. */
const OUTAGE_MIN_MS = 200;
const SILENCE_MS = 1_000;
const POLL_MS = 100;
const BASELINE_WRITES = 20;

export function fault(fields: Readonly<Record<string, unknown>>, forMs = FAILURE_MS): Failure {
  return async (cluster) => {
    const takesDuration = idleFieldIn({ ...fields, forMs }) === null;
    await cluster.ask("fault", { fields, forMs: takesDuration ? forMs : null });
    await setTimeout(forMs);
  };
}

export const BOTH_LANS = fault({ fault: "jam-link", on: "all", channels: ["lan"] });

/** Stops this cluster's processes that have one of the texts, which their host does not notice. */
export function hang(...texts: readonly string[]): Failure {
  return async (cluster, t) => {
    const isOwn = (pid: number): boolean =>
      pid === cluster.file.pid || (pid > 1 && isOwn(statusOf(pid, "PPid")));
    const pids = texts.flatMap((text) => processesWith(text).map(Number)).filter(isOwn);
    const signal = (name: NodeJS.Signals): void => {
      for (const pid of pids) if (isOwn(pid)) process.kill(pid, name);
    };
    const active = (await cluster.ask("status", {})).vms?.[0]?.active;
    signal("SIGSTOP");
    await setTimeout(FAILURE_MS);
    const during = await cluster.ask("status", {}).finally(() => signal("SIGCONT"));
    t.has(during.vms, [{ active, serving: false, redundant: false }], "there is no failover");
    t.ok(
      during.alerts?.some(({ code }) => code === "no-replies"),
      "it raises an alert",
    );
    t.has(during.incidents?.at(-1), { state: "open", isLowerBound: true });
  };
}

export function workFolder(t: Test): string {
  const folder = mkdtempSync(join(tmpdir(), "faultline-outside-"));
  chmodSync(folder, 0o755);
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Runs `faultline up` with these flags until the test ends. */
export async function liveCluster(t: Test, flags: string, cwd: string): Promise<ClusterClient> {
  const up = faultline(`up ${flags} --console`, cwd);
  t.teardown(() => up.stop());
  await up.prints(/is up/);
  return new ClusterClient(join(cwd, ".faultline"));
}

/**
 * Runs the failures in turn, each as a test of its own. A cluster that sends a request file must
 * report the downtime of one client at site a. One that only pings must report for how long a
 * client at each site got no reply. At least one failure must last long enough for `/healthz`,
 * unless the caller states that all `areBrief`.
 */
export async function compareEach(
  t: Test,
  cluster: ClusterClient,
  connect: Connect,
  failures: Readonly<Record<string, Failure>>,
  { areBrief = false } = {},
): Promise<void> {
  const sendsWrites = (await cluster.ask("status", {})).application?.writes !== undefined;
  const addresses = cluster.file.clients.slice(0, sendsWrites ? 1 : undefined);
  const clients = addresses.map((at) => new OutsideClient(() => connect(at)));
  for (const client of clients) t.teardown(() => client.stop());
  let windows = 0;
  for (const [name, failure] of Object.entries(failures)) {
    await t.test(name, { timeout: 300_000 }, async (t) => {
      if ((await compare(t, cluster, clients, failure)) > 0) windows += 1;
    });
  }
  if (!areBrief) t.ok(windows > 0, `/healthz was asked during ${windows} outages`);
}

/** Returns how often `/healthz` was asked while it had to fail. */
async function compare(
  t: Test,
  cluster: ClusterClient,
  clients: readonly OutsideClient[],
  failure: Failure,
): Promise<number> {
  const health = new URL("/healthz", String(await cluster.ask("console", {})));
  const { incidents: earlier = [], application } = await untilCalm(cluster, clients);
  const calmAt = performance.now();
  await waitFor(() => clients.every((client) => client.writesSince(calmAt) >= BASELINE_WRITES));
  // A client knows each end of an outage only to within its ordinary gap.
  const ownMs = Math.max(...clients.map((client) => lengthOf(client.longestGapSince(calmAt))));
  const startedAt = performance.now();
  const recovery = failure(cluster, t).then(() => untilCalm(cluster, clients));
  const polls = await pollDuring(recovery, health);
  const incidents = (await recovery).incidents?.slice(earlier.length) ?? [];
  const gaps = clients.map((client) =>
    application?.writes === undefined
      ? client.longestSilenceSince(startedAt)
      : client.longestGapSince(startedAt),
  );
  const rangesMs = gaps.map((gap, index) => {
    const site = SITES[index] ?? "";
    const downtimeOf = (incident?: Incident): number => incident?.downtimeBySiteMs[site] ?? NaN;
    const [worst] = incidents.toSorted((left, right) => downtimeOf(right) - downtimeOf(left));
    const rangeMs = (worst?.resolutionMs ?? 0) + ownMs;
    // If the `up` process itself was stalled, it states only a lower bound.
    const isBound = worst?.isPartial === true;
    const stated = `${isBound ? "at least " : ""}${Math.round(downtimeOf(worst))} ± ${worst?.resolutionMs} ms`;
    const title = `site ${site}: the client waited ${lengthOf(gap)} ± ${ownMs} ms; reported ${stated}`;
    const excessMs = downtimeOf(worst) - lengthOf(gap);
    const unprovenMs = (clients[index]?.surelyServedAfter(gap) ?? gap.to) - gap.to;
    const excessMaxMs = (worst?.resolutionMs ?? 0) + Math.max(ownMs, unprovenMs);
    t.ok(excessMs <= excessMaxMs && (isBound || excessMs >= -rangeMs), title, { incidents });
    return rangeMs;
  });
  if (gaps.some((gap) => lengthOf(gap) < OUTAGE_MIN_MS)) {
    t.notOk(
      incidents.some(({ outages }) => outages !== 0),
      "unnoticed, so no outage",
      { incidents },
    );
    t.ok(
      polls.every(({ isOk }) => isOk),
      "/healthz stays 200",
    );
  }
  const rangeMs = Math.max(...rangesMs);
  // It also waits for two periods of the probe, and the range includes only one.
  const silenceMs = Math.max(SILENCE_MS, ...incidents.map(({ resolutionMs }) => resolutionMs));
  const from = Math.max(...gaps.map((gap) => gap.from)) + silenceMs + POLL_MS + rangeMs;
  const to = Math.min(...gaps.map((gap) => gap.to)) - rangeMs;
  const during = polls.filter((poll) => poll.from > from && poll.to < to);
  if (during.length > 0)
    t.same(
      during.filter(({ isOk }) => isOk),
      [],
      `/healthz fails all ${during.length} times`,
    );
  t.ok((await fetch(health)).ok, "/healthz is 200 afterwards");
  return during.length;
}

const lengthOf = ({ from, to }: Span): number => Math.round(to - from);

async function pollDuring(work: Promise<unknown>, url: URL): Promise<(Span & { isOk: boolean })[]> {
  const polls: (Span & { isOk: boolean })[] = [];
  const ended = work.then(() => true);
  while (!(await Promise.race([ended, setTimeout(POLL_MS, false)]))) {
    const from = performance.now();
    const reply = await fetch(url);
    await reply.text();
    polls.push({ from, to: performance.now(), isOk: reply.ok });
  }
  return polls;
}

async function untilCalm(
  cluster: ClusterClient,
  clients: readonly OutsideClient[],
): Promise<ClusterStatus> {
  let status: ClusterStatus | undefined;
  const calm = async (): Promise<ClusterStatus | null> => {
    const since = performance.now();
    await setTimeout(3 * POLL_MS);
    status = await cluster.ask("status", {});
    const isCalm =
      status.vms?.every(({ redundant }) => redundant) === true &&
      status.incidents?.every(({ state }) => state === "over") === true &&
      clients.every((client) => client.writesSince(since) > 0);
    return isCalm ? status : null;
  };
  return waitFor(calm, () => `the recovery: ${JSON.stringify(status?.alerts)}`);
}
