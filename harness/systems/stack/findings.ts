/**
 * The checks, warnings and notes that a run on a compose file adds to its verdict, such as whether
 * all traffic passed the fault-injecting proxies. `reportFindings` records the facts while the
 * services run, and `findingsOf` later reads them from the record.
 */

import type { ContainerBed } from "../../bed/containers/bed.ts";
import { crashesIn } from "../../check/logs/quotes.ts";
import { leadersIn } from "../../check/servers/leaders.ts";
import { checkStability } from "../../check/services/stability.ts";
import { counted } from "../../check/shared/wording.ts";
import { keepsData } from "../../docker/file/kinds.ts";
import { JOB_HINT, type Stack } from "../../docker/file/stack.ts";
import { eventsNamed } from "../../record/events.ts";
import type { CheckResult, RunEvent } from "../../record/types.ts";
import type { SystemFindings, SystemRecord } from "../../rig/definition.ts";
import { tearNotes } from "../../servers/adapter/devices/choice.ts";
import { exerciseOf } from "./exercised.ts";
import { operationsOfStack } from "./setup/options.ts";

const SIGKILL_NOTE =
  "A kill is not a power loss: data that a service wrote but did not sync survives.";

const RELAY_NOTE = "Requests passed through the Docker engine's API, which adds to their latency.";

function diskNotes(events: readonly RunEvent[]): readonly string[] {
  const cut = new Set(eventsNamed(events, "power-lost").flatMap(({ volumes = [] }) => volumes));
  const loss = `The power loss dropped unsynced writes to ${[...cut].join(", ")}. Files outside those volumes kept theirs, and a missing fsync of a folder can go unnoticed.`;
  return [
    "Volumes were on simulated disks, whose latencies are not those of a real disk.",
    ...(cut.size === 0 ? [] : [loss]),
    ...tearNotes(eventsNamed(events, "torn")),
  ];
}

/** Volumes that several nodes can write, as `app and db`. */
function sharersOf({ nodes }: Stack): readonly string[] {
  const mounts = nodes.flatMap(({ name, isJob, config }) =>
    config.volumes.flatMap(({ type, source, read_only: isReadOnly }) =>
      type === "volume" && source !== undefined && !isJob && !isReadOnly ? { name, source } : [],
    ),
  );
  const groups = mounts.map(({ source }) => [
    ...new Set(mounts.flatMap((mount) => (mount.source === source ? mount.name : []))),
  ]);
  return [...new Set(groups.flatMap((names) => (names.length > 1 ? names.join(" and ") : [])))];
}

function volumeWarnings({ containers }: ContainerBed, stack: Stack): readonly string[] {
  const bare = stack.nodes.filter((node) => {
    const { hasVolume, isFinished } = containers.of(node.name);
    return keepsData(node) && !hasVolume && !isFinished;
  });
  const names = bare.map(({ name }) => name).join(", ");
  const warning = `no volume holds the data of ${names}: a new container would lose it, which no fault here shows. Mount one, unless it is a cache`;
  return [
    ...sharersOf(stack).map(
      (sharers) => `${sharers} share a volume, which no fault cuts or delays`,
    ),
    ...(bare.length === 0 ? [] : [warning]),
  ];
}

/**
 * Records the connection counters of the holders, and what only the running stack knows. A holder
 * is the helper container that owns one node's network, with its firewall and proxies.
 */
export async function reportFindings(
  bed: ContainerBed,
  stack: Stack,
  doubts: readonly string[],
  hasDisks: boolean,
): Promise<void> {
  const { network, links, containers } = bed;
  const { proxied, direct, blocked } = await network.traffic([...links.everDelayed]);
  const unchecked = containers.all.flatMap(({ node, check, isFinished }) =>
    check === null && !isFinished ? node.name : [],
  );
  const listed = (names: readonly string[], say: (list: string) => string): readonly string[] =>
    names.length === 0 ? [] : [say([...new Set(names)].join(", "))];
  const ended = containers.exits.flatMap(({ process, status }) =>
    status === 0 && !bed.ended.stopped.has(process) ? process : [],
  );
  const hasPolicy = (node: string): boolean => containers.of(node).isRestarted;
  const withoutPolicy = [...bed.ended.crashed].filter((node) => !hasPolicy(node));
  const warnings = [
    ...doubts,
    ...listed(
      containers.stoppedLate,
      (names) => `${names} outlasted the grace period and was killed`,
    ),
    ...listed(
      containers.imitated,
      (names) => `Docker allowed no real crash of ${names}, so Faultline killed and started it`,
    ),
    ...listed(ended, (names) => `exited with status 0 after a fault: ${names}. ${JOB_HINT}`),
    ...listed(containers.crashes, (names) => `crashed, and restarted by Docker: ${names}`),
    ...listed(
      containers.resumedLate,
      (names) => `Docker was slow to resume ${names}, which adds downtime`,
    ),
    ...volumeWarnings(bed, stack),
  ];
  const notes = [
    ...listed(
      withoutPolicy,
      (names) => `No restart policy, so Docker would leave it down: ${names}.`,
    ),
    ...listed(
      [...bed.ended.killed].filter(hasPolicy),
      (names) => `The restart policy of ${names} acts on crash-host, but not on this kill.`,
    ),
    ...listed(unchecked, (names) => `Without a health check, and so counted as ready: ${names}.`),
    ...listed(
      containers.finished,
      (names) => `Completed before any fault, and not tested: ${names}.`,
    ),
    ...listed(blocked, (names) => `Connections to the outside were blocked for ${names}.`),
    ...(links.everDelayed.size === 0 ? [] : ["TCP handshakes were not delayed."]),
    ...(containers.exits.length === 0 || hasDisks ? [] : [SIGKILL_NOTE]),
    ...(network.isRelayed ? [RELAY_NOTE] : []),
    ...(hasDisks ? diskNotes(bed.events()) : []),
  ];
  const leaks = [...links.leaks].map((id) => `packets passed the cut of ${id}`);
  bed.report("stack", {
    name: stack.name,
    proxied,
    direct: [...leaks, ...direct],
    warnings,
    notes,
    hits: [...bed.hits],
    withoutPolicy,
  });
}

/** A bypass is no fault of the system. It makes the run `unknown`. */
function checkProxied(events: readonly RunEvent[]): CheckResult {
  const name = "proxied";
  const { proxied = 0, direct = [] } = eventsNamed(events, "stack").at(-1) ?? {};
  if (direct.length > 0)
    return { name, verdict: "unknown", why: `traffic bypassed the proxies: ${direct.join(", ")}` };
  if (proxied === 0) return { name, verdict: "unknown", why: "no connection passed a proxy" };
  return { name, verdict: "pass", why: `${counted(proxied, "connection")}, none bypassed a proxy` };
}

/** Empty unless the application refuses some parallel requests, and so has a limit to compare. */
function checkCapacity(events: readonly RunEvent[]): readonly CheckResult[] {
  const name = "capacity";
  return eventsNamed(events, name).map(({ slots = 0, fresh = 0, waitedMs = 0 }) => {
    const served = `it serves ${counted(slots, "request")} at once`;
    if (slots >= fresh) return { name, verdict: "pass", why: `${served}, as a fresh copy does` };
    const why = `${served} and refuses more, while a fresh copy serves ${fresh}; that did not change in ${Math.round(waitedMs / 1_000)} s (--workload-option drainMs). A pool may leak on errors`;
    return { name, verdict: "fail", why };
  });
}

export function findingsOf({ spec, events, lines }: SystemRecord): SystemFindings {
  const reported = eventsNamed(events, "stack").at(-1);
  const { name, warnings = [], notes = [], withoutPolicy = [] } = reported ?? {};
  const exercise = exerciseOf({ events, lines });
  const { changes, warning, hasPeers = false } = leadersIn(events, lines);
  const hasData =
    operationsOfStack(spec).includes("write") ||
    lines.some((line) => line.type === "invoke" && line.role === "probe" && line.f !== "ping");
  const isOwn = lines.some((line) => line.type === "invoke" && "workload" in line);
  const scope = isOwn
    ? "downtime shows only whether the port accepted connections"
    : "only the replies' status was checked, not lost writes or stale reads";
  const all = [
    ...(hasData ? [] : [scope]),
    ...(warning === undefined ? [] : [warning]),
    ...warnings,
    ...eventsNamed(events, "retry-announced").map(
      ({ process, line }) => `the run waited for a retry that ${process} had logged: ${line}`,
    ),
  ];
  const crashes = crashesIn(events);
  return {
    ...exercise,
    ...(crashes.length === 0 ? {} : { crashes }),
    ...(withoutPolicy.length === 0 ? {} : { withoutPolicy }),
    checks: [
      checkProxied(events),
      ...exercise.checks,
      ...checkStability(events),
      ...checkCapacity(events),
    ],
    ...(name === undefined ? {} : { name }),
    ...(hasPeers || eventsNamed(events, "promoted").length === 0
      ? {}
      : { figures: { leaderChanges: changes } }),
    ...(all.length === 0 ? {} : { warnings: all }),
    notes: [...(hasData ? ["Only the workload's own data was checked."] : []), ...notes],
  };
}
