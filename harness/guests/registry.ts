/**
 * The guests, or applications, that a VM can run: the built-in ones, and those loaded from users'
 * files. A command calls `loadGuest` once with what the user typed, and all other code then calls
 * `guestOf`. A guest is a WebAssembly module, a native (unmodified) program, a disk image or a
 * compose service.
 */

import { parse, resolve } from "node:path";
import { type BedName, usesServices } from "../record/beds.ts";
import type { ClusterSpec } from "../rig/rig.ts";
import { HarnessError } from "../support/errors.ts";
import { isModulePath } from "../support/user-module.ts";
import { checkpointed } from "./checkpointed.ts";
import { isComposeGuest, resolveGuest } from "./compose/read/name.ts";
import { type GuestDefinition, moduleOf } from "./guest.ts";
import { isImageFile, loadImageGuest, recordedImage } from "./image/definition.ts";
import { kv } from "./kv.ts";
import { recordedNative } from "./native/definition.ts";
import { isNativeFile, loadNativeGuest } from "./native/module-file.ts";
import { postgres } from "./native/postgres.ts";
import { redis } from "./native/redis.ts";
import { loadServiceGuest, recordedService } from "./service/definition.ts";
import { sqlite } from "./sqlite.ts";
import { erratic, uncached } from "./uncached.ts";
import { loadWasmGuest, recordedGuest } from "./wasm.ts";

export const GUESTS: readonly GuestDefinition[] = [kv, sqlite, postgres, redis];

/** These test Faultline's own hosts in the simulator, and are not listed. */
const STAND_INS: readonly GuestDefinition[] = [uncached, erratic, checkpointed];

/** One example of each kind of file that `--guest` takes. */
export const GUEST_FILES: readonly GuestDefinition[] = [
  { ...recordedNative("./app.mjs"), summary: "your own program" },
  { ...recordedImage("vm.qcow2"), name: "./vm.qcow2", summary: "your own VM image" },
  {
    ...recordedService("compose.yml#db"),
    name: "./compose.yml#db",
    summary: "services of your compose file; without #, all",
  },
  { ...recordedGuest("app.wasm"), name: "./app.wasm", summary: "your own WebAssembly module" },
];

export type GuestChoice = Pick<ClusterSpec, "guest">;

/** Users' guests by the absolute path of their file. */
const loaded = new Map<string, GuestDefinition>();

/**
 * Loads a guest's file, and returns the name under which `guestOf` finds it. Call it only with
 * what the user typed: a scenario, plan or queue job is data and must not execute code.
 *
 * @throws HarnessError BAD_SCENARIO
 */
export async function loadGuest(
  guest: string | undefined,
  cwd: string,
): Promise<string | undefined> {
  if (guest === undefined) return undefined;
  if (!isModulePath(guest)) return guestOf({ guest }).name;
  const path = isComposeGuest(guest) ? resolveGuest(guest, cwd) : resolve(cwd, guest);
  if (isComposeGuest(path) && !loaded.has(path)) {
    // biome-ignore lint/style/noProcessEnv: Compose interpolates the user's environment
    loaded.set(path, await loadServiceGuest(path, cwd, process.env));
  }
  if (!loaded.has(path)) {
    const taken = GUESTS.map(({ name }) => name);
    const load = isImageFile(path) ? loadImageGuest : loadWasmGuest;
    loaded.set(path, isNativeFile(path) ? await loadNativeGuest(path, taken) : load(path));
  }
  return path;
}

/** @throws HarnessError BAD_SCENARIO for a guest's file that the user has not named */
export function requireGuestLoaded({ guest = "" }: GuestChoice): void {
  if (!isModulePath(guest) || loaded.has(guest)) return;
  throw new HarnessError("BAD_SCENARIO", `the guest ${guest} must be given with --guest`, {
    hint: "Faultline runs no code that only a scenario or plan names.",
  });
}

/** @throws HarnessError BAD_SCENARIO for an unknown name */
export function guestOf({ guest = kv.name }: GuestChoice): GuestDefinition {
  if (isComposeGuest(guest)) return loaded.get(guest) ?? recordedService(guest);
  if (isNativeFile(guest)) return loaded.get(guest) ?? recordedNative(parse(guest).name);
  if (isImageFile(guest)) return loaded.get(guest) ?? recordedImage(guest);
  if (isModulePath(guest)) return loaded.get(guest) ?? recordedGuest(guest);
  const found = [...GUESTS, ...STAND_INS].find(({ name }) => name === guest);
  if (found !== undefined) return found;
  const names = GUESTS.map(({ name }) => name).join(", ");
  throw new HarnessError("BAD_SCENARIO", `there is no guest "${guest}": use ${names} or a file`, {
    hint: "faultline list describes the guests.",
  });
}

export type LevelChoice = GuestChoice & Partial<Pick<ClusterSpec, "level" | "vms">>;

/** The level at which a cluster starts decides this for as long as it runs. */
export function isCheckpointed(choice: LevelChoice): boolean {
  const level = choice.vms?.[0]?.level ?? choice.level;
  return level === 3 && guestOf(choice).atLevel3 !== undefined;
}

/** The guest as a cluster that starts at this level runs it. */
export function guestAtLevel(choice: LevelChoice): GuestDefinition {
  const guest = guestOf(choice);
  return isCheckpointed(choice) ? { ...guest, ...guest.atLevel3 } : guest;
}

/** The guest with the program and client that its options select. */
export function configuredGuestOf(
  spec: LevelChoice & Pick<ClusterSpec, "options">,
): GuestDefinition {
  const guest = guestAtLevel(spec);
  if (!("withOptions" in guest)) return guest;
  return { ...guest, ...guest.withOptions(spec.options ?? {}, isCheckpointed(spec)) };
}

/** The guest's `.wasm`. Hosts do not read a native guest's, which is just its name. */
export function wasmOf(choice: GuestChoice): string {
  const guest = guestOf(choice);
  return moduleOf(guest) ?? guest.name;
}

/** The longest that a boot may take, in milliseconds, beyond the host's own work. */
export function bootMsOf(spec: LevelChoice & Pick<ClusterSpec, "bootDelayMs" | "options">): number {
  const { guest = "", options = {}, bootDelayMs } = spec;
  const givenMs = isImageFile(guest) ? options["startMs"] : undefined;
  return bootDelayMs + Number(givenMs ?? guestAtLevel(spec).bootMs ?? 0);
}

/** @throws HarnessError BAD_SCENARIO if the guest does not run in this bed */
export function requireGuestBed(choice: GuestChoice, bed: BedName): void {
  const { name, beds, refusals } = guestOf(choice);
  // The test bed of a user's compose file runs no VM, whatever the guest.
  if (beds.includes(bed) || usesServices(bed)) return;
  const refusal = refusals[bed];
  const why = refusal === undefined ? "" : `: ${refusal.why}`;
  throw new HarnessError("BAD_SCENARIO", `the guest ${name} does not run in bed ${bed}${why}`, {
    hint: refusal?.instead ?? `Use bed ${beds.join(" or ")}.`,
  });
}
