/** Options of `startCluster`, validated and turned into a plan without steps. */
import { randomInt } from "node:crypto";
import { isAbsolute } from "node:path";
import * as v from "valibot";
import { type Extensions, extensionEntries } from "../../../harness/rig/custom-fault.ts";
import type { SystemDefinition } from "../../../harness/rig/definition.ts";
import type { ClusterSpec } from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { escapeControls } from "../../../harness/support/input/escape.ts";
import { bedFor, starterOf, systemOf } from "../../../harness/systems/registry.ts";
import { BEDS, type BedName, SWITCHES } from "../../plan/choices.ts";
import { type LoadOptions, loadSchema, withLoad } from "../../plan/load.ts";
import { type Plan, seedSchema, sharedByVms } from "../../plan/plan.ts";
import { didYouMean, parseOptions } from "../../plan/problems.ts";
import { checksSchemaOf, clientsEntries, DEADLINE_MS, nameSchema } from "../../plan/scenario.ts";
import {
  clusterLevelSchema,
  defaultChecks,
  type Level,
  refusalOfClients,
  selectSystem,
  systemEntries,
  unsupportedIn,
} from "../../plan/system.ts";
import { parseClusterSpec, type TopologyOptions, topologyEntries } from "../../plan/topology.ts";
import { workloadFor } from "../../plan/workloads.ts";
import type { CheckName, GuestName, Offered, SystemName, WorkloadName } from "./names.ts";

/** The argument of `startCluster`. */
export interface ClusterOptions<Fault extends string = string>
  extends TopologyOptions,
    Extensions<Fault> {
  /** Names the run record: words of a-z, 0-9 and -, separated by /. Default `suite`. */
  readonly name?: string;
  /** A built-in system, or the path of an adapter file. Default `pair`. */
  readonly system?: Offered<SystemName>;
  /** The system's own options. */
  readonly options?: Readonly<Record<string, unknown>>;
  /** A built-in guest, or the path of a guest's file. Default `kv`. */
  readonly guest?: Offered<GuestName>;
  /** The checks to run besides `checkers`, as in a scenario. Default: all but `split-brain`. */
  readonly checks?: readonly Offered<CheckName>[];
  /** Where the clients are, and whether the sites use the same keys. Default: at site a. */
  readonly clients?: {
    readonly sites?: readonly ("a" | "b")[];
    readonly keys?: "shared" | "disjoint";
  };
  /**
   * What `load()` starts: a built-in workload, the path of a file, or a URL. Default `reference`.
   */
  readonly workload?: Offered<WorkloadName>;
  /** Its rate, value size, timeout and options, as in a scenario. */
  readonly load?: LoadOptions;
  /** The test bed. Default `local`. */
  readonly bed?: BedName;
  /** Seeds the clients and `random` targets. Default: random, and stored in the record. */
  readonly seed?: number;
  /** Protection level. Default 2. */
  readonly level?: Level | `${Level}`;
  /** Topology fields, nested as in a scenario file. Top-level fields override them. */
  readonly topology?: TopologyOptions;
  /** Another name for `switches`. */
  readonly sites?: "one" | "two";
  /** Replaces the host program in bed `local`. `--file <path>` is appended. */
  readonly hostCommand?: readonly string[];
  /** Run folders go to `<out>/runs/`. Default: `faultline suite --out`, else `.faultline`. */
  readonly out?: string;
  /** Receives progress messages, one line each. */
  readonly onProgress?: (line: string) => void;
}

/** `faultline suite` passes its output folder to the tests in this variable. */
export const OUT_VARIABLE = "FAULTLINE_OUT";

const HINT = "See docs/reference/suites.md.";
const SEEDS = 1_000_000;

const optionsSchema = v.object({
  name: v.nullish(nameSchema, "suite"),
  ...systemEntries,
  ...extensionEntries,
  clients: v.nullish(v.strictObject(clientsEntries), {}),
  checks: v.optional(v.array(v.string())),
  workload: v.nullish(v.string()),
  load: v.nullish(loadSchema),
  bed: v.optional(v.picklist(BEDS), "local"),
  seed: v.optional(seedSchema, () => randomInt(SEEDS)),
  level: v.optional(clusterLevelSchema, 2),
  topology: v.nullish(v.looseObject({}), {}),
  sites: v.nullish(v.picklist(SWITCHES)),
  hostCommand: v.optional(v.pipe(v.array(v.string()), v.minLength(1))),
  out: v.nullish(v.string()),
  onProgress: v.nullish(v.function()),
} satisfies Record<Exclude<keyof ClusterOptions, keyof TopologyOptions>, v.GenericSchema>);

/**
 * The options that have a value.
 * @throws HarnessError BAD_SCENARIO for one that is not in `known`
 */
function knownOptions(options: object, known: object): object {
  const names = Object.keys(known);
  const unknown = Object.keys(options).find((name) => !names.includes(name));
  if (unknown !== undefined) {
    const message = `startCluster has no option "${unknown}"${didYouMean(unknown, names)}`;
    throw new HarnessError("BAD_SCENARIO", escapeControls(message), { hint: HINT });
  }
  return Object.fromEntries(
    Object.entries(options).filter(([, value]) => value !== undefined && value !== null),
  );
}

/** @throws HarnessError BAD_SCENARIO for an invalid option */
export function planOf(options: ClusterOptions): Plan {
  const parsed = selectSystem(parseOptions(optionsSchema, options, HINT));
  const { name, seed, level, clients } = parsed;
  const fields = {
    ...knownOptions(parsed.topology, topologyEntries),
    ...knownOptions(options, { ...optionsSchema.entries, ...topologyEntries }),
  };
  const topology = parseClusterSpec(fields, parsed);
  const bed = bedFor(topology, parsed.bed);
  starterOf(topology, bed);
  if (clients.sites.includes("b") && topology.switches !== "two") {
    throw new HarnessError("BAD_SCENARIO", "clients at site b need two sites", { hint: HINT });
  }
  const unplaced = refusalOfClients(topology, clients.sites);
  if (unplaced !== null) throw new HarnessError("BAD_SCENARIO", unplaced, { hint: HINT });
  const plan: Plan = {
    schema: 1,
    scenario: name,
    level,
    seed,
    bed,
    topology,
    workload: sharedByVms(loadOf("short", { ...topology, bed, seed, clients }), topology),
    steps: [],
    converge: "duplex",
    budget: "inside",
    deadlineMs: DEADLINE_MS,
    checks: checksOf(parsed, systemOf(topology)),
    expect: {},
    swarm: false,
  };
  // Refuses a workload that does not fit before the cluster starts.
  if (isProbed(plan, options)) workloadOfSuite(plan, options);
  return plan;
}

export function isOwnGuest({ topology }: Plan): boolean {
  return isAbsolute(topology.guest ?? "");
}

/** A guest from the user's file may speak only to the user's client, so it gets no default load. */
export function isProbed(plan: Plan, options: Pick<ClusterOptions, "workload" | "load">): boolean {
  return !isOwnGuest(plan) || (options.workload ?? options.load) !== undefined;
}

/** @throws HarnessError BAD_SCENARIO if the workload or its settings do not fit the plan */
export function workloadOfSuite(
  plan: Plan,
  { workload: name, load }: Pick<ClusterOptions, "workload" | "load">,
): Plan["workload"] {
  const { bed, seed, topology } = plan;
  const { sites, keys } = plan.workload.spec;
  const given = loadOf(name ?? "reference", { ...topology, bed, seed, clients: { sites, keys } });
  const settings = parseOptions(loadSchema, load ?? {}, HINT);
  return withLoad({ ...plan, workload: sharedByVms(given, topology) }, settings).workload;
}

function checksOf(given: v.InferOutput<typeof optionsSchema>, system: SystemDefinition): string[] {
  const { checks = defaultChecks(system), checkers = [] } = given;
  const ofSystem = system.checkers ?? [];
  const twice = checkers.find(({ name }) => ofSystem.some((checker) => checker.name === name));
  const all = [...new Set([...checks, ...checkers.map(({ name }) => name)])];
  const schema = v.object({ checks: checksSchemaOf([...ofSystem, ...checkers]) });
  parseOptions(schema, { checks: all }, HINT);
  const [refusal] = unsupportedIn(
    { checks: all, steps: [], converge: "service", expect: {} },
    system,
  );
  const why = twice === undefined ? refusal?.why : `there is already a checker named ${twice.name}`;
  if (why !== undefined) throw new HarnessError("BAD_SCENARIO", why, { hint: HINT });
  return all;
}

export function loadOf(
  name: string,
  by: {
    readonly bed: BedName;
    readonly seed: number;
    readonly clients?: Pick<Plan["workload"]["spec"], "sites" | "keys">;
  } & Pick<ClusterSpec, "system" | "guest">,
): Plan["workload"] {
  const clients = by.clients ?? ({ sites: ["a"], keys: "shared" } as const);
  const { spec, ...times } = workloadFor(name, { ...by, clients, swarm: false });
  return { name, ...times, spec: { ...spec, sites: [...spec.sites] } };
}
