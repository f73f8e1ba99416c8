/** Makes a guest definition of a native program, built in or from a user's file. */
import * as v from "valibot";
import { VOLUME_BLOCKS_MAX } from "../../../../../node/core/units.ts";
import { commitCost } from "../../../../check/native/commit-cost.ts";
import { checkFileSystem } from "../../../../check/native/file-system.ts";
import { checkGuestExits } from "../../../../check/native/guest-exits.ts";
import { allOperationsOf } from "../../../../check/operations.ts";
import { eventsNamed } from "../../../../record/events.ts";
import type { SystemFindings, SystemRecord } from "../../../../rig/definition.ts";
import type { ClusterSpec } from "../../../../rig/rig.ts";
import { HarnessError } from "../../../../support/errors.ts";
import { brokenModule, importUserModule, wordSchema } from "../../../../support/user-module.ts";
import type { GuestDefinition } from "../guest.ts";
import type { NativeGuest, NativeProgram } from "./contract.ts";

const NOT_DETERMINISTIC = "a native program is not deterministic, so it cannot run in lockstep";
const VOLUME_BLOCKS_MIN = 4_096;

/** Enough to check the record of a native guest's run without executing its file. */
export function recordedNative(name: string): GuestDefinition {
  return {
    name,
    summary: name,
    beds: ["local"],
    whyNotElsewhere:
      "a native program needs a real kernel, and mounts that containers do not allow",
    defaults: {
      // The largest volume. It is thin, so only written blocks take space.
      volumeBlocks: VOLUME_BLOCKS_MAX,
      // The program competes with its host for the processors, as it does under a hypervisor.
      failureTimeout: 600,
    },
    bootMs: 15_000,
    // PostgreSQL starts a process for each connection, and its caches are cold.
    warmUpMs: 4_000,
    // As for adapters: many clients need one connection for each write in flight.
    probePeriodMs: 10,
    unsupported: {
      migrate: NOT_DETERMINISTIC,
      level: NOT_DETERMINISTIC,
      "memory-bitflip": "the host has no access to a native program's memory",
    },
    validate: (spec) => refuseUnfit(name, spec),
    check: ({ events }) => checkFileSystem(events),
  };
}

export function defineNative(program: NativeProgram): GuestDefinition {
  const { name, summary = name } = program;
  return { ...recordedNative(name), summary, program };
}

function refuseUnfit(name: string, spec: ClusterSpec): void {
  const { system, level, dr, vms = [] } = spec;
  const refuse = (what: string, why: string, hint: string): never => {
    throw new HarnessError("BAD_SCENARIO", `the guest ${name} cannot run ${what}: ${why}`, {
      hint,
    });
  };
  if (level === 3 || vms.some((vm) => vm.level === 3))
    refuse("at Level 3", NOT_DETERMINISTIC, "Use --level 2, or --guest sqlite.");
  if (spec.volumeBlocks < VOLUME_BLOCKS_MIN) {
    const hint = `Give topology.volumeBlocks at least ${VOLUME_BLOCKS_MIN}.`;
    refuse(`on ${spec.volumeBlocks} blocks`, "ext4 needs room for its journal", hint);
  }
  const hint = "Use a WebAssembly guest, such as sqlite.";
  if (system !== undefined && system !== "pair")
    refuse("at Level 1", "only a pair's hosts mount volumes", hint);
  if (dr !== undefined) refuse("with a recovery site", "that needs a WebAssembly machine", hint);
  if (vms.length > 1) refuse("in several VMs", "a host runs one native program", hint);
}

const EMULATED =
  "The VM ran under software emulation, without KVM. Its boot time and latencies are not those of a real server.";
const FUSE2FS_NOTE =
  "The volume was mounted with fuse2fs, which is slower and writes no journal. Run as root for the kernel's ext4.";

/**
 * What a verdict says about a native guest. Undefined for any other guest.
 */
export function nativeFindings({ events, lines }: SystemRecord): SystemFindings | undefined {
  const guest = eventsNamed(events, "guest").at(0);
  if (guest === undefined) return undefined;
  const operations = allOperationsOf(lines);
  const { checks, warnings } = checkGuestExits(events, operations);
  return {
    checks,
    warnings: [...warnings, ...(guest.mount === "tcg" ? [EMULATED] : [])],
    version: [guest.name, guest.version].filter((it) => typeof it === "string").join(" "),
    figures: { ...commitCost(events, operations) },
    notes: guest.mount === "fuse2fs" ? [FUSE2FS_NOTE] : [],
  };
}

const words = v.pipe(v.array(v.string()), v.nonEmpty());
const whole = (min: number, max: number): v.GenericSchema<number> =>
  v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max));

const schema = v.strictObject({
  name: wordSchema,
  summary: v.optional(v.string()),
  port: whole(1_024, 65_535),
  options: v.optional(v.record(v.string(), v.union([v.string(), v.number(), words]))),
  requires: v.optional(
    v.strictObject({ programs: words, folders: v.optional(v.function()), install: v.string() }),
  ),
  unprivileged: v.optional(v.boolean()),
  install: v.optional(v.function()),
  command: v.function(),
  ping: v.optional(v.union([v.string(), v.instance(Uint8Array)])),
  ready: v.optional(v.instance(RegExp)),
  startTimeoutMs: v.optional(whole(1, 3_600_000)),
  connect: v.function(),
  operations: v.optional(v.array(v.string())),
  isRefusal: v.optional(v.function()),
} satisfies Record<keyof NativeGuest, v.GenericSchema>);

export function isNativeFile(path: string): boolean {
  return /\.[cm]?[jt]s$/.test(path);
}

/**
 * @param taken the built-in guests' names. A name decides whose data a volume holds.
 * @throws HarnessError BAD_SCENARIO naming the file and each missing or wrong member
 */
export async function loadNativeGuest(
  path: string,
  taken: readonly string[],
): Promise<GuestDefinition> {
  const kind = { noun: "guest", schema, guide: "docs/guides/guests.md" };
  const guest = await importUserModule<NativeGuest>(path, kind);
  if (taken.includes(guest.name))
    throw brokenModule(path, kind, `the name ${guest.name} belongs to a built-in guest`);
  const client = { module: path, operations: guest.operations ?? [] };
  return { ...defineNative(guest), client, clientCommand: () => null };
}
