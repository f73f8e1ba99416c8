/**
 * Loads and validates the file in which a user describes a native guest (`--guest ./my-app.mjs`). A
 * native guest is an unmodified program that the active host runs on the mirrored disk.
 */
import { parse } from "node:path";
import * as v from "valibot";
import { brokenModule, importUserModule, wordSchema } from "../../support/user-module.ts";
import type { ProgramGuest } from "../guest.ts";
import type { GuestFile, HostedProgram } from "./contract.ts";
import { foldersOf } from "./data-folder.ts";
import { defineNative } from "./definition.ts";
import { clientOfUrl, parseGuestUrl, readinessOf } from "./url-client.ts";

const words = v.pipe(v.array(v.string()), v.nonEmpty());
const whole = (min: number, max: number): v.GenericSchema<number> =>
  v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max));

const commandSchema = v.custom(
  (value) => typeof value === "function" || v.is(words, value),
  'must be an array of strings, such as ["node", "server.mjs"], or a function that returns one',
);
/** Lower ports need a network of the program's own. */
const SHARED_PORT_MIN = 1_024;
const NAME_MAX = 40;

const schema = v.strictObject({
  name: v.optional(wordSchema),
  data: v.optional(v.pipe(v.string(), v.nonEmpty("must name a folder"))),
  summary: v.optional(v.string()),
  port: whole(1, 65_535),
  options: v.optional(v.record(v.string(), v.union([v.string(), v.number(), words]))),
  requires: v.optional(
    v.strictObject({ programs: words, folders: v.optional(v.function()), install: v.string() }),
  ),
  unprivileged: v.optional(v.boolean()),
  install: v.optional(commandSchema),
  command: commandSchema,
  ping: v.optional(v.union([v.string(), v.instance(Uint8Array)])),
  ready: v.optional(v.instance(RegExp)),
  startTimeoutMs: v.optional(whole(1, 3_600_000)),
  client: v.optional(v.string()),
  connect: v.optional(v.function()),
  operations: v.optional(v.array(v.string())),
  isRefusal: v.optional(v.function()),
} satisfies Record<keyof GuestFile, v.GenericSchema>);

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
): Promise<ProgramGuest> {
  const kind = { noun: "guest", schema, guide: "docs/reference/guests.md" };
  const guest = await importUserModule<GuestFile>(path, kind);
  const { name = nameOf(path, taken), data, command, install, client: _url, ...members } = guest;
  if (taken.includes(name))
    throw brokenModule(path, kind, `the name ${name} belongs to a built-in guest`);
  if (data === undefined && typeof command !== "function")
    throw brokenModule(path, kind, "data is missing: name the folder with the program's data");
  if (data === undefined && guest.port < SHARED_PORT_MIN)
    throw brokenModule(path, kind, `a port below ${SHARED_PORT_MIN} needs the field data`);
  const url = urlOf(guest);
  if (url !== undefined && "problem" in url)
    throw brokenModule(path, kind, `client ${url.problem}`);
  const isReadinessKnown = url !== undefined && (guest.ping ?? guest.ready) === undefined;
  const asMethod = (given: GuestFile["command"]): HostedProgram["command"] =>
    typeof given === "function" ? given.bind(guest) : () => given;
  const program = {
    ...members,
    ...(isReadinessKnown && readinessOf(url)),
    name,
    port: guest.port,
    command: asMethod(command),
    ...(install !== undefined && { install: asMethod(install) }),
    folders: data === undefined ? undefined : foldersOf(path, data),
  };
  if (url !== undefined) return { ...defineNative(program), ...clientOfUrl(url) };
  const operations = guest.connect === undefined ? null : (guest.operations ?? []);
  const client = { module: path, operations };
  return { ...defineNative(program), client, clientCommand: () => null };
}

function urlOf(guest: GuestFile): ReturnType<typeof parseGuestUrl> | undefined {
  if (guest.client === undefined) return undefined;
  const own = (["connect", "operations", "isRefusal"] as const).find(
    (name) => guest[name] !== undefined,
  );
  if (own !== undefined) return { problem: `names a built-in client, so leave ${own} out` };
  const url = parseGuestUrl(guest.client, guest.port);
  if ("problem" in url || url.hosts[0]?.port === guest.port) return url;
  return { problem: `must have no port, or the guest's port ${guest.port}` };
}

/** The file's name as a word that no built-in guest has. */
function nameOf(path: string, taken: readonly string[]): string {
  const word = parse(path)
    .name.toLowerCase()
    .replace(/[^a-z0-9]+/g, "-");
  const isUsable = /^[a-z]/.test(word) && !taken.includes(word);
  return (isUsable ? word : `my-${word}`).slice(0, NAME_MAX);
}
