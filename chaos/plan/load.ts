/**
 * Applies a scenario's `load` settings to a plan (a scenario with its seed applied), and refuses a
 * workload that the system, the VM's guest program or the test bed cannot run. An HTTP workload
 * replaces the probe.
 */

import { getHeapStatistics } from "node:v8";
import * as v from "valibot";
import { applicationSiteOf } from "../../harness/guests/compose/project/application.ts";
import { configuredGuestOf, guestOf } from "../../harness/guests/registry.ts";
import { type BedName, isSimulated, usesContainers } from "../../harness/record/beds.ts";
import type { SystemFlags } from "../../harness/rig/definition.ts";
import type { ClusterSpec, WorkloadSpec } from "../../harness/rig/rig.ts";
import { optionSchemasOf } from "../../harness/servers/adapter/definition.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { wholeNumber } from "../../harness/support/input/quantities.ts";
import { MIB } from "../../harness/support/input/text-file.ts";
import { isModulePath } from "../../harness/support/user-module.ts";
import { hostedGuestOf, operationsOfSystem, systemOf } from "../../harness/systems/registry.ts";
import { bank } from "../../harness/workload/builtin/bank.ts";
import { operationsOfClient } from "../../harness/workload/clients/guest-endpoint.ts";
import { hasOwnOperations } from "../../harness/workload/clients/own-operations.ts";
import type { WorkloadOptions } from "../../harness/workload/contract.ts";
import { isUrl, workloadOf } from "../../harness/workload/registry.ts";
import { mistake } from "../../harness/workload/requests/syntax/mistake.ts";
import { addressOfUrl, traitsOf } from "../../harness/workload/traits.ts";
import {
  originCheckOf,
  problemOfApplication,
  requireMemberPorts,
  startsApplication,
  withSurvivingSite,
} from "./application.ts";
import { parseOptions } from "./problems.ts";
import { requireServicesOf } from "./services.ts";
import { LOAD_FIELDS } from "./settings.ts";
import { warmUpFor } from "./warm-up.ts";

export const loadSchema = v.strictObject({
  ...v.partial(v.object(LOAD_FIELDS)).entries,
  /** The workload's own options. */
  options: v.optional(v.record(v.string(), v.union([v.string(), v.number()]))),
});

export type LoadOptions = v.InferInput<typeof loadSchema>;
export type LoadSettings = v.InferOutput<typeof loadSchema>;

/** The parts of a plan that decide which load fits. */
interface Plan {
  readonly bed: BedName;
  readonly topology: ClusterSpec;
  readonly checks: readonly string[];
  readonly steps?: readonly object[];
  readonly swarm?: boolean;
  readonly workload: {
    readonly name: string;
    readonly probePeriodMs?: number | undefined;
    readonly spec: WorkloadSpec;
  };
}

/** A workload does not fit the system, guest, bed or scenario. */
export class UnfitWorkload extends HarnessError {
  constructor(name: string, why: string, hint: string) {
    super("BAD_SCENARIO", `the workload ${name} ${why}`, { hint });
  }
}

/** The default guest accepts 256 connections. The probes and the final reads need some. */
const CONNECTIONS_MAX = 240;

/** `later` overrides `earlier`, field by field. */
export function mergeLoads(earlier: LoadSettings, later: LoadSettings = {}): LoadSettings {
  const options = { ...earlier.options, ...later.options };
  return { ...earlier, ...withoutUndefined(later), options };
}

function withoutUndefined(fields: object): object {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}

/**
 * Applies the settings to a plan's workload.
 *
 * @throws HarnessError BAD_SCENARIO for a setting or a workload that cannot be honoured
 */
export function withLoad<Whole extends Plan>(plan: Whole, settings: LoadSettings = {}): Whole {
  const { name, probePeriodMs } = plan.workload;
  const { timeoutBeyondWarmUpMs: _derived, ...spec } = plan.workload.spec;
  const { rate, options: given, ...fields } = settings;
  const hasClients = spec.kind === "reference";
  const isBuiltIn = !isModulePath(name);
  if (
    fields.valueBytes !== undefined &&
    (!hasClients || (isBuiltIn && hasOwnOperations(workloadOf(name))))
  )
    throw new UnfitWorkload(name, "writes no values of a chosen size", "Leave valueBytes out.");
  const options = parseWorkloadOptions(name, given);
  const topology = withSurvivingSite(name, plan);
  // Only an application's baseline may last long enough for so few requests.
  if (rate !== undefined && rate < 1 && !startsApplication(name, topology))
    throw new UnfitWorkload(name, "needs a rate of at least 1 a second", "Raise --rate.");
  const workload = {
    ...plan.workload,
    // Without clients, the probe is the load.
    probePeriodMs: rate === undefined || hasClients ? probePeriodMs : 1_000 / rate,
    spec: {
      ...spec,
      ...(rate === undefined || !hasClients ? {} : { rate }),
      ...withoutUndefined(fields),
      ...warmUpFor(name, topology, fields.timeoutMs),
      ...(startsApplication(name, topology) && { sites: [applicationSiteOf(topology)] }),
      ...(Object.keys(options).length === 0 ? {} : { options }),
    },
  };
  const loaded = { ...plan, topology, workload };
  requireFittingWorkload(loaded);
  requireMemberPorts(name, topology);
  requireRoomForHistory(name, workload.spec);
  return { ...loaded, topology: withHostOf(name, topology) };
}

/** Gives the first URL of a `.http` file the effect that it would have as `--workload`. */
function withHostOf(name: string, topology: ClusterSpec): ClusterSpec {
  const workload = traitsOf(name).requests?.origins()[0]?.text;
  if (workload === undefined) return topology;
  const { option } = systemOf(topology).stack?.expandFlags<SystemFlags>({ workload }) ?? {};
  return option ? { ...topology, options: { ...option, ...topology.options } } : topology;
}

/** The history is checked in memory, and holds each value as written, as read and as text. */
function requireRoomForHistory(name: string, spec: WorkloadSpec): void {
  const { rate = 0, valueBytes = 0, burst, warmUpMs, calmMs } = spec;
  const seconds = ((burst?.withinMs ?? 0) + 2 * (warmUpMs + calmMs)) / 1_000;
  const mib = Math.round((3 * rate * valueBytes * seconds) / MIB);
  const heapMib = Math.round(getHeapStatistics().heap_size_limit / MIB);
  if (mib <= heapMib) return;
  const hint = "Lower --rate or --value-bytes, or set NODE_OPTIONS=--max-old-space-size=<MiB>.";
  throw new UnfitWorkload(name, `needs about ${mib} MiB of memory; the heap has ${heapMib}`, hint);
}

function parseWorkloadOptions(name: string, given: WorkloadOptions = {}): WorkloadOptions {
  const { options = {} } = workloadOf(name);
  const hint = `The options of the workload ${name}: ${Object.keys(options).join(", ") || "none"}.`;
  const status: v.ObjectEntries = isUrl(name)
    ? { status: v.optional(wholeNumber(200, 599), 200) }
    : {};
  const schema = v.strictObject({ ...optionSchemasOf(options), ...status });
  const parsed = parseOptions(schema, given, hint) as WorkloadOptions;
  // A request file waits in another way for a time that the user has set, even if it is the default.
  const isKept = ([option]: readonly [string, unknown]): boolean =>
    traitsOf(name).requests === undefined || Object.hasOwn(given, option);
  return Object.fromEntries(Object.entries(parsed).filter(isKept));
}

/** @throws HarnessError BAD_SCENARIO, also for a file or URL that the user has not named */
export function requireFittingWorkload(plan: Plan): void {
  const { workload: name = plan.workload.name } = plan.workload.spec;
  const problem =
    problemOfClient(name, plan) ??
    problemOfBed(name, plan) ??
    problemOfPlan(name, plan) ??
    problemOfApplication(name, plan);
  if (problem !== null) throw new UnfitWorkload(name, ...problem);
  systemOf(plan.topology).stack?.validateRun?.(plan.topology, {
    targets: (plan.steps ?? []).flatMap((step) => ("on" in step ? String(step.on) : [])),
    ...(isUrl(name) ? hostAndPortOf(name) : {}),
  });
  if (isUrl(name)) originCheckOf(name, plan.topology)?.(addressOfUrl(name));
  requireHostsOf(name, plan.topology);
  requireServicesOf(name, plan.topology);
}

function hostAndPortOf(url: string): { readonly host: string; readonly port: number } {
  const { address: host, port } = addressOfUrl(url);
  return { host, port };
}

/** @throws HarnessError BAD_SCENARIO with the line of a host that the system does not have */
export function requireHostsOf(name: string, topology: ClusterSpec): void {
  const requireInApplication = originCheckOf(name, topology);
  for (const origin of traitsOf(name).requests?.origins() ?? []) {
    try {
      requireInApplication?.(addressOfUrl(origin.text));
      systemOf(topology).stack?.validateRun?.(topology, {
        targets: [],
        ...hostAndPortOf(origin.text),
      });
    } catch (error: unknown) {
      if (!(error instanceof HarnessError)) throw error;
      throw mistake(origin, error.message, error.hint);
    }
  }
}

type Problem = readonly [why: string, hint: string] | null;

function problemOfClient(name: string, { topology }: Plan): Problem {
  const system = systemOf(topology);
  const own = operationsOfSystem(topology);
  const offered = own ?? operationsOfClient(configuredGuestOf(topology).client);
  const isSelfSufficient =
    traitsOf(name).replacesProbe || (workloadOf(name).connect !== undefined && offered.length > 0);
  if (!offered.includes("write") && !isSelfSufficient) {
    const guest = hostedGuestOf(topology);
    if (guest?.hasApplication === true) {
      const hint =
        "Send requests through your application with --workload ./requests.http, or name the service's protocol, such as --option client=postgres://vm:5433.";
      return [`needs a client for the service ${guest.name}`, hint];
    }
    if (guest !== undefined && guest.kind !== "image") {
      const hint =
        "Give a request file with --workload ./requests.http, or add client or connect to the guest's file.";
      return [`needs a client for the guest ${guest.name}`, hint];
    }
    const hint =
      "Give a URL, such as --workload http://app:8080/ or --option client=redis://cache.";
    return [`needs a client for ${system.name}`, hint];
  }
  const missing = (workloadOf(name).needs ?? []).filter((method) => !offered.includes(method));
  if (missing.length === 0) return null;
  const owner = own ? system.name : `the guest ${guestOf(topology).name}`;
  // Of the guests with SQL, only this one runs at every level and in every bed.
  const withSql = own ? "Use --system postgres." : "Use --guest sqlite.";
  const hint = missing.includes("sql")
    ? withSql
    : "docs/guides/extending.md lists what each client offers.";
  return [`needs ${missing.join(" and ")}, which ${owner} does not offer`, hint];
}

function problemOfBed(name: string, { bed, topology }: Plan): Problem {
  if (startsApplication(name, topology)) return null;
  if (guestOf(topology).hasApplication === true && isModulePath(name))
    return ["cannot run in a container", "Use a request file, a URL or a built-in workload."];
  if (isSimulated(bed) && (traitsOf(name).replacesProbe || workloadOf(name).connect !== undefined))
    return ["opens real connections, which bed sim does not have", "Use --bed local."];
  if (usesContainers(bed) && isModulePath(name))
    return ["cannot be reached from the containers of bed compose", "Use --bed local."];
  return null;
}

function problemOfPlan(name: string, { topology, checks, workload: { spec } }: Plan): Problem {
  const { idleClients = 0, clients } = spec;
  if (idleClients > 0 && (traitsOf(name).replacesProbe || hostedGuestOf(topology) === undefined))
    return ["can have idle clients only on a VM's own connections", "Leave clients.idle out."];
  if (idleClients > 0 && clients + idleClients > CONNECTIONS_MAX)
    return [`has more than ${CONNECTIONS_MAX} connections`, "Lower clients.count or clients.idle."];
  const isOpaque = traitsOf(name).replacesProbe || hasOwnOperations(workloadOf(name));
  // The built-in checkers know which writes these scenarios may lose. Others would not.
  if (isOpaque && checks.includes("split-brain"))
    return ["cannot be checked across a split brain", "Use reference, register or list."];
  const showsCut = workloadOf(name) === bank || traitsOf(name).requests?.hasRead() === true;
  if (isOpaque && topology.dr !== undefined && !showsCut) {
    const hint = "Use reference, register, list, bank or a request file with a read.";
    return ["cannot be checked at a recovery site", hint];
  }
  return null;
}
