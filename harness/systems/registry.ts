/**
 * The systems that Faultline can test: the built-in ones, and users' adapters and compose files. A
 * command calls `loadSystem` once with what the user typed, and all other code then calls
 * `systemOf`. A bed (test bed) is where a run executes: the simulator, local processes or
 * containers.
 */

import { resolve } from "node:path";
import { composePaths, isComposeFile } from "../docker/file/config.ts";
import { readStack } from "../docker/file/stack.ts";
import { withSiteFlags } from "../guests/compose/project/application.ts";
import { isComposeGuest } from "../guests/compose/read/name.ts";
import { guestOf, requireGuestBed, requireGuestLoaded } from "../guests/registry.ts";
import { BEDS, type BedName, isSimulated, usesRealSites } from "../record/beds.ts";
import type {
  StartContext,
  StartSystem,
  SystemDefinition,
  SystemFlags,
} from "../rig/definition.ts";
import type { Capability, ClusterSpec, Rig } from "../rig/rig.ts";
import { timingOf } from "../rig/sites.ts";
import { defineSystem, recordedSystem } from "../servers/adapter/definition.ts";
import { importAdapter } from "../servers/adapter/load.ts";
import { etcd } from "../servers/built-in/etcd.ts";
import { galera } from "../servers/built-in/galera/galera.ts";
import { nats } from "../servers/built-in/nats.ts";
import { postgres } from "../servers/built-in/postgres/postgres.ts";
import { redisSentinel } from "../servers/built-in/redis-sentinel.ts";
import { loadProtocol } from "../servers/protocols/registry.ts";
import { HarnessError } from "../support/errors.ts";
import { joinSystem, splitSystem } from "../support/system-flags.ts";
import { UsageError } from "../support/usage-error.ts";
import { isModulePath } from "../support/user-module.ts";
import { pair } from "./pair/definition.ts";
import { pool } from "./pool/definition.ts";
import { defineStack, recordedStack } from "./stack/definition.ts";

export const SYSTEMS: readonly SystemDefinition[] = [
  pair,
  pool,
  ...[etcd, redisSentinel, postgres, nats, galera].map(defineSystem),
];

/** Adapters by the absolute path of their file. */
const loaded = new Map<string, SystemDefinition>();

/**
 * Loads an adapter or compose file, and returns the name under which `systemOf` finds the system.
 * Call it only with what the user typed: a scenario or a stored plan is data and must not execute
 * code.
 *
 * @throws HarnessError BAD_SCENARIO
 */
export async function loadSystem(
  system: string,
  cwd: string,
  // biome-ignore lint/style/noProcessEnv: Compose interpolates the caller's environment
  env: StartContext["env"] = process.env,
): Promise<string> {
  if (!isModulePath(system)) return systemOf({ system }).name;
  if (isComposeFile(system)) {
    const { files, envFile: typed, without } = splitSystem(system);
    const paths = composePaths(files, cwd);
    const envFile = typed.map((path) => resolve(cwd, path));
    const clients = paths.filter((path) => !isComposeFile(path));
    for (const path of clients) await loadProtocol(path);
    const nameOf = (all: readonly string[]): string =>
      joinSystem({ files: all.join(","), envFile, without });
    const stack = await readStack(nameOf(paths.filter(isComposeFile)), cwd, env);
    loaded.set(nameOf(paths), defineStack(stack, clients, paths));
    return nameOf(paths);
  }
  const path = resolve(cwd, system);
  if (!loaded.has(path)) loaded.set(path, defineSystem(await importAdapter(path)));
  return path;
}

export function hasCapability(choice: Pick<ClusterSpec, "system">, need: Capability): boolean {
  return systemOf(choice).capabilities.includes(need);
}

/** The guest that the system's VMs run. Undefined for a system that hosts no VMs. */
export function hostedGuestOf(
  choice: Parameters<typeof guestOf>[0] & Pick<ClusterSpec, "system">,
): ReturnType<typeof guestOf> | undefined {
  return systemOf(choice).vms === undefined ? undefined : guestOf(choice);
}

/** @throws UsageError for a shorthand flag that the chosen system does not have */
export function expandSystemFlags<Given extends SystemFlags>(given: Given): Given {
  const ofGuest = isComposeGuest(given.guest ?? "") ? withSiteFlags(given) : given;
  const expanded = systemOf(given).stack?.expandFlags(given) ?? ofGuest;
  if ((expanded.site ?? []).length === 0) return expanded;
  const hint =
    given.guest === undefined
      ? "Example: --system ./docker-compose.yml --site a=app,cache --site b=db"
      : "Leave --site out.";
  throw new UsageError("--site is for a compose file", hint);
}

/**
 * The rare protocol branches that a run over many seeds must reach at this protection level. The
 * level selects the system.
 */
export function coveragePointsAt(level: number): readonly string[] {
  const system = SYSTEMS.find((system) => system.level === level) ?? pair;
  return system.random?.coveragePoints?.(level) ?? [];
}

/** The methods of the system's client. Undefined for a system of VMs, whose guest decides. */
export function operationsOfSystem(
  spec: Pick<ClusterSpec, "system" | "options">,
): readonly string[] | undefined {
  return systemOf(spec).servers?.operations?.(spec);
}

/** The protection level that results name. It is 0 for a system that has no levels. */
export function levelOf(spec: Pick<ClusterSpec, "system" | "level">): number {
  return systemOf(spec).level ?? spec.level;
}

/** The longest time from a primary's failure until another node serves, in milliseconds. */
export function failoverMsOf(spec: ClusterSpec): number {
  const { timing } = systemOf(spec);
  return timing.failoverMs?.(spec) ?? timing.unnoticedMs?.(spec) ?? 2 * timingOf(spec).silence;
}

/** @throws HarnessError BAD_SCENARIO for an adapter or guest file that the user has not named */
export function requireLoaded({ system = "", guest }: Pick<ClusterSpec, "system" | "guest">): void {
  requireGuestLoaded({ guest });
  if (!isModulePath(system) || loaded.has(system)) return;
  const noun = isComposeFile(system) ? "compose file" : "adapter";
  throw new HarnessError("BAD_SCENARIO", `the ${noun} ${system} must be given with --system`, {
    hint: "Faultline runs no code that only a scenario or plan names.",
  });
}

/** @throws HarnessError BAD_SCENARIO for an unknown name */
export function systemOf({ system = pair.name }: Pick<ClusterSpec, "system">): SystemDefinition {
  if (isModulePath(system))
    return (
      loaded.get(system) ??
      (isComposeFile(system) ? recordedStack(splitSystem(system).files) : recordedSystem(system))
    );
  const found = SYSTEMS.find(({ name }) => name === system);
  if (found !== undefined) return found;
  const names = SYSTEMS.map(({ name }) => name).join(", ");
  throw new HarnessError("BAD_SCENARIO", `there is no system "${system}": use ${names}`, {
    hint: "faultline list describes the systems.",
  });
}

/** The beds that need no other machine. `--ssh` is tried wherever `local` is. */
export function bedsOf({ start }: SystemDefinition): BedName[] {
  return BEDS.filter((bed) => bed in start && !usesRealSites(bed));
}

/**
 * A compose file has one bed, `containers`. Stored plans may call it `local`, and users `compose`.
 */
export function bedFor(choice: Pick<ClusterSpec, "system">, bed: BedName): BedName {
  return !isSimulated(bed) && systemOf(choice).stack !== undefined ? "containers" : bed;
}

/** In bed `compose` this must run in the controller container. */
export async function startSystem(
  bed: BedName,
  spec: ClusterSpec,
  context: StartContext,
): Promise<Rig> {
  requireLoaded(spec);
  return starterOf(spec, bed)(spec, context);
}

/** @throws HarnessError BAD_SCENARIO if the system or guest does not run in this bed */
export function starterOf(
  choice: Pick<ClusterSpec, "system" | "guest">,
  bed: BedName,
): StartSystem {
  requireGuestBed(choice, bed);
  const system = systemOf(choice);
  const start = system.start[bedFor(choice, bed)];
  if (start !== undefined) return start;
  throw new HarnessError("BAD_SCENARIO", `${system.name} does not run in bed ${bed}`, {
    hint: `Use bed ${bedsOf(system).join(" or ")}.`,
  });
}
