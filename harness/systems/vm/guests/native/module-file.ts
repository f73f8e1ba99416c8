/**
 * Loads and validates the file in which a user describes a native guest (`--guest ./my-app.mjs`). A
 * native guest is an unmodified program that the active host runs on the mirrored disk.
 */
import * as v from "valibot";
import { brokenModule, importUserModule, wordSchema } from "../../../../support/user-module.ts";
import type { GuestDefinition } from "../guest.ts";
import type { NativeGuest } from "./contract.ts";
import { defineNative } from "./definition.ts";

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
