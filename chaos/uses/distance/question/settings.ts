/**
 * Validates the flags of `faultline limits` and turns them into the `Settings` of a sweep, before
 * any cluster starts. A sweep measures a series of points, each one distance at one protection
 * level.
 */

import { NO_DELAY } from "../../../../harness/bed/proxy/link-table.ts";
import { isNative } from "../../../../harness/guests/guest.ts";
import { guestOf } from "../../../../harness/guests/registry.ts";
import { ROUTE_FACTOR } from "../../../../harness/record/fibre.ts";
import type { ClusterSpec, LinkDelay } from "../../../../harness/rig/rig.ts";
import { timingOf } from "../../../../harness/rig/sites.ts";
import { HarnessError } from "../../../../harness/support/errors.ts";
import { readDuration } from "../../../../harness/support/input/duration.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";
import { hasCapability, systemOf } from "../../../../harness/systems/registry.ts";
import { isOnlyRecovery, type Objective, ofMirror } from "../../../../reports/limits/objective.ts";
import { parseSites, type Sites } from "../../../plan/sites.ts";
import { parseSystem, type SystemChoice } from "../../../plan/system.ts";
import { DR_RTT_MAX_MS, parseClusterSpec } from "../../../plan/topology.ts";
import { planOf } from "../../../run/suite/options.ts";
import { samplesNeeded } from "../decision/samples.ts";
import { REQUEST_EXAMPLE } from "../load/request-shape.ts";
import { offeredBy } from "../load/workload.ts";
import {
  isAboutApplication,
  requireApplicationQuestion,
  requireCountedQuestion,
  withRoomToCount,
} from "./application.ts";
import { type Description, descriptionOf } from "./description.ts";
import {
  badFlag,
  flagOf,
  impairmentOf,
  rangeOf,
  read,
  roundTripsOf,
  SITE_FLAGS,
  type SweepFlags,
} from "./flags.ts";
import { flushTimesOf } from "./flush/flush.ts";
import { askedLoadOf, LOAD_EXAMPLE, type Loaded } from "./load-flags.ts";
import type { Method } from "./method.ts";
import { withNativeDefaults } from "./native-defaults.ts";
import { CLIENTS_MAX, parseObjective } from "./objectives.ts";

export interface Settings {
  readonly system: SystemChoice;
  /** The link delay and timeouts of each planned distance, nearest first. */
  readonly sites: readonly Sites[];
  /** Whether points are added to find the limit. */
  readonly isSearch: boolean;
  /** The same for a distance that the search adds. Null if the timeouts do not allow it. */
  readonly sitesAt: (rttMs: number) => Sites | null;
  readonly levels: (2 | 3)[];
  readonly hasDr: boolean;
  /** One cluster runs the whole stack of a protected service, in both placements. */
  readonly isApplication: boolean;
  /** The failure timeout at the nearest distance. */
  readonly timeoutMs: number;
  /** The time limit of the whole sweep. */
  readonly timeLimitMs: number;
  /** The link during the worst period of the `--ping` file, relative to its usual round trip. */
  readonly stretch?: LinkDelay | undefined;
  readonly method: Method & Required<Pick<Method, "objectives">>;
  /** What the stored sweep says about its settings. */
  readonly description: Description;
}

function levelsIn(list: string): number[] {
  const levels = list.split(",");
  if (levels.includes("1"))
    throw new UsageError(
      "Level 1 has no second site: its hosts share one storage. `compare` measures it.",
      "Example: faultline limits --level 2,3",
    );
  return levels.map((level) => read("level", level));
}

/** @throws UsageError with a correct example as its hint */
export function settingsOf(given: SweepFlags, loaded: Loaded = {}, cwd = "."): Settings {
  const isApplication = isAboutApplication(given, loaded.workload);
  const flags = isApplication ? withRoomToCount(given) : withTimeoutOption(given);
  const routeFactor = read("routeFactor", flags.routeFactor ?? String(ROUTE_FACTOR.default));
  // A native guest is an ordinary program, such as PostgreSQL. It cannot run in lockstep.
  const hasProgram = isNative(guestOf(flags));
  const levels = levelsIn(flags.level ?? (hasProgram || loaded.recording ? "2" : "2,3"));
  const system = systemFrom(flags);
  if (system.guest !== undefined) requireGuestFits(system, levels, flags);
  const method = methodOf(flags, loaded, cwd);
  if (isApplication) requireApplicationQuestion(flags, method.objectives);
  requireMeasurable(method, system, flags);
  const rtts = roundTripsOf(flags, routeFactor);
  if (guestOf(flags).hasApplication === true && levels.includes(3))
    requireCountedQuestion(flags, { isApplication, points: rtts.length * levels.length });
  const description = descriptionOf(isApplication ? given : flags, method, routeFactor);
  const hasRequest = description.request !== undefined;
  const isRange = (rangeOf(flags) ?? "..").includes("..");
  // For such a question, the HTML report compares Level 2, Level 3 and disaster recovery.
  const isQuestion = rtts.length === 1 && (hasRequest || flags.ping !== undefined);
  const canDr = hasCapability(system, "pair") && (rtts.at(-1) ?? 0) <= DR_RTT_MAX_MS;
  if (!canDr && method.objectives.some(({ metric }) => metric.kind === "rpo"))
    throw badFlag(
      `a recovery site needs the pair and round trips of at most ${DR_RTT_MAX_MS}ms`,
      LOAD_EXAMPLE,
    );
  const sites = rtts.map((rtt) => sitesAt(rtt, flags));
  return {
    system,
    sites,
    timeoutMs: timeoutOf(
      withNativeDefaults({ ...planOf({ seed: 1 }).topology, ...sites[0], ...system }),
    ),
    timeLimitMs: flags.timeLimit ?? usualTimeLimitMs(flags, rtts, levels, isApplication),
    isApplication,
    isSearch:
      flags.points === undefined &&
      ofMirror(method.objectives).length > 0 &&
      (rtts.length === 1 ? hasRequest || description.given === "distance" : isRange),
    sitesAt(rtt) {
      try {
        return sitesAt(rtt, { ...flags, withDr: false });
      } catch (error: unknown) {
        if (error instanceof UsageError) return null;
        throw error;
      }
    },
    levels: ([2, 3] as const).filter((level) => levels.includes(level)),
    hasDr:
      flags.withDr === true || (isQuestion && canDr && !hasProgram && flags.level === undefined),
    method,
    description: { ...description, canDr, recording: loaded.recording },
  };
}

/** The default time limit for a single distance. A range has none. */
const ONE_DISTANCE_MS = 180_000;
/** An application has two placements, and its requests can take seconds. */
const APPLICATION_MS = 300_000;

function usualTimeLimitMs(
  flags: SweepFlags,
  rtts: readonly number[],
  levels: readonly number[],
  isApplication: boolean,
): number {
  if (isApplication) return APPLICATION_MS;
  const { kind, bootMs = 0 } = guestOf(flags);
  const imageBootMs = kind === "image" ? levels.length * bootMs : 0;
  return rtts.length === 1 ? ONE_DISTANCE_MS + imageBootMs : Infinity;
}

/** Enough to meet a wait that one operation in a thousand has. */
const OPERATIONS_OF_A_MEAN = 3_000;

function timeoutOf(spec: ClusterSpec): number {
  return systemOf(spec).timing.unnoticedMs?.(spec) ?? timingOf(spec).silence;
}

function methodOf(flags: SweepFlags, loaded: Loaded, cwd: string): Settings["method"] {
  const given = objectivesOf(flags.objective ?? []);
  const load = askedLoadOf(flags, given, loaded);
  const { request, batch, workload } = load;
  const usual =
    (flags.request ?? workload) === undefined ? "write p99 < 15ms" : "request p99 < 200ms";
  const objectives = given.length > 0 || load.isBytesOnly ? given : objectivesOf([usual]);
  const needed = Math.max(1, ...objectives.map(({ metric }) => samplesNeeded(metric)));
  const link = impairmentOf(flags);
  const hasMean = batch !== undefined || objectives.some(({ metric }) => "isMean" in metric);
  const fewest =
    hasMean && link !== null
      ? Math.ceil(OPERATIONS_OF_A_MEAN / (request?.operations.length ?? 1))
      : 0;
  const samples = read(
    "samples",
    flags.samples ?? String(Math.max(fewest, 5 * Math.max(100, needed))),
  );
  if (samples < needed) {
    throw badFlag(`the objectives need at least ${needed} samples`, `--samples ${5 * needed}`);
  }
  const isAdaptive = flags.samples === undefined;
  // TCP handshakes are delayed only for a system without VMs. A VM's hosts keep their connections
  // open, and its clients are at its site.
  const impairment =
    systemOf(flags).vms !== undefined ? link : { ...NO_DELAY, ...link, hasHandshake: true };
  const flush = flags.flush === undefined ? undefined : flushTimesOf(flags.flush, cwd);
  const isCounted =
    (flags.rate ?? flags.bandwidth ?? flags.valueBytes ?? flags.dataSize ?? flags.load) !==
    undefined;
  return { objectives, samples, isAdaptive, ...load, impairment, flush, isCounted };
}

function requireMeasurable(
  { objectives, workload, rate, isBytesOnly }: Settings["method"],
  system: SystemChoice,
  flags: SweepFlags,
): void {
  const { name, servers } = systemOf(system);
  const hasTakeover = servers?.hasTakeover;
  requireMeasured(objectives, {
    hasRequest: (flags.request ?? workload) !== undefined,
    hasRate: rate !== undefined,
    isBytesOnly,
    hasDataSize: flags.dataSize !== undefined,
  });
  if (isOnlyRecovery(objectives) && flags.dataSize !== undefined)
    throw badFlag(
      "--data-size times a resync of the mirror, which a question about rpo alone leaves out",
      LOAD_EXAMPLE,
    );
  const kinds = objectives.map(({ metric }) => metric.kind);
  const example = '--workload http://127.0.0.1:8080/order --objective "request p99 < 200ms"';
  if (hasTakeover === false && kinds.includes("downtime"))
    throw badFlag(`${name} has no takeover, so no downtime to measure`, example);
  const needsWrites =
    workload === undefined ||
    kinds.some((kind) => kind !== "request" && kind !== "downtime" && kind !== "rpo");
  if (!needsWrites || offeredBy(system).includes("write")) return;
  if (system.guest === undefined)
    throw badFlag(`${name} has no client for writes and reads`, example);
  throw badFlag(
    `the guest ${guestOf(system).name} has no client for writes and reads`,
    '--guest ./my-app.mjs --workload ./requests.http --objective "request p99 < 200ms"',
  );
}

/** @throws UsageError for an objective that such a sweep does not measure */
export function requireMeasured(
  objectives: readonly Objective[],
  {
    hasRequest,
    hasRate,
    hasDataSize,
    isBytesOnly,
  }: Record<"isBytesOnly" | "hasRequest" | "hasRate" | "hasDataSize", boolean>,
): void {
  for (const { metric, text } of objectives) {
    if (isBytesOnly && ("percentile" in metric || metric.kind === "throughput"))
      throw badFlag(
        `this load has bytes, not commits, so it cannot answer "${text}". Add the commits a second to --load with --rate, or their --value-bytes to a rate in bytes`,
        "--rtt 5ms --load iostat.txt --rate 2000",
      );
    if (metric.kind === "rpo" && !hasRate && !isBytesOnly)
      throw badFlag(`"${text}" needs a load: give --load or --rate`, LOAD_EXAMPLE);
    if (metric.kind === "resync" && !hasDataSize)
      throw badFlag(
        `"${text}" needs a sweep with --data-size`,
        `--rtt 5ms --data-size 2TB --objective "${text}"`,
      );
    if (metric.kind === "request" && !hasRequest)
      throw badFlag(`"${text}" needs a sweep with --request or --workload`, REQUEST_EXAMPLE);
    const isUnloaded = hasRequest
      ? metric.kind === "write" || metric.kind === "read"
      : metric.kind === "throughput" && metric.inFlight === 1;
    if (hasRate && isUnloaded)
      throw badFlag(`"${text}" is not measured under this --rate`, `${REQUEST_EXAMPLE} --rate 50`);
  }
}

/** @throws HarnessError BAD_SCENARIO if the guest cannot run at one of the levels */
function requireGuestFits(
  system: SystemChoice,
  levels: readonly number[],
  flags: SweepFlags,
): void {
  const topology = flags.withDr === true ? { dr: 0 } : {};
  for (const level of levels)
    parseClusterSpec(topology, { ...system, seed: 0, level: level === 3 ? 3 : 2 });
}

/** @throws UsageError */
export function objectivesOf(texts: readonly string[]): readonly Objective[] {
  return texts.map((text) => {
    const objective = parseObjective(text);
    if (objective !== null) return objective;
    throw badFlag(
      `cannot read the objective ${JSON.stringify(text)}.\nLatency (write, read or request; avg, or p1 to p99.9), downtime, resync and rpo\ntake < and a time with a unit.\nThroughput (@1 to @${CLIENTS_MAX} clients) takes > and a rate: 2000/s or 100MB/s.`,
      '--objective "write p99 < 15ms"',
    );
  });
}

/** Turns `--failure-timeout` into a server's own option. Giving both is refused later. */
function withTimeoutOption(flags: SweepFlags): SweepFlags {
  const { failureTimeout, ...others } = flags;
  if (failureTimeout === undefined) return flags;
  const { timeoutOption: name } = systemOf({ system: flags.system }).timing;
  if (name === undefined || flags.option?.[name] !== undefined) return flags;
  const ms = readDuration(failureTimeout);
  if (ms === null) throw badFlag("--failure-timeout must be a time", "--failure-timeout 1s");
  return { ...others, option: { ...flags.option, [name]: String(ms) } };
}

function systemFrom(flags: SweepFlags): SystemChoice {
  const choice = parseSystem({ system: flags.system, options: flags.option, guest: flags.guest });
  const { name, capabilities, vms } = systemOf(choice);
  if (capabilities.includes("pair")) return choice;
  const example = "--system postgres --option promoteAfterMs=500";
  // Any distance needs two sites.
  systemOf(choice).stack?.validateRun?.({ ...choice, seed: 0, linkDelayMs: 1 }, { targets: [] });
  if (vms !== undefined) throw badFlag(`${name} has one site, so no distance to sweep`, example);
  const surplus = (["level", "bootMs", "flush", "dataSize", ...SITE_FLAGS] as const).find(
    (flag) => flag !== "quorumRtt" && flags[flag] !== undefined,
  );
  if (surplus === undefined) return choice;
  throw badFlag(`${name} does not support ${flagOf(surplus)}`, example);
}

function sitesAt(rtt: number, flags: SweepFlags): Sites {
  if (flags.withDr === true && (rtt > DR_RTT_MAX_MS || (flags.system ?? "pair") !== "pair")) {
    throw badFlag(
      `--with-dr needs the pair and round trips of at most ${DR_RTT_MAX_MS}ms`,
      "--rtt 0..80ms --with-dr",
    );
  }
  try {
    return parseSites({ ...flags, distance: undefined, rtt });
  } catch (error: unknown) {
    if (!(error instanceof HarnessError)) throw error;
    const why = error.message.replace(/\b[a-z]+[A-Z]\w+/g, flagOf);
    throw badFlag(`at ${rtt}ms round trip: ${why}`, "--rtt 0..20ms --failure-timeout 500ms");
  }
}
