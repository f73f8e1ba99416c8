/** The protocol clients: built-in ones, and those of users' files. */
import { fileURLToPath } from "node:url";
import * as v from "valibot";
import { brokenModule, importUserModule, wordSchema } from "../../support/user-module.ts";
import type { GuestClient } from "../../workload/contract.ts";
import type { Protocol, ProtocolClient } from "./contract.ts";
import { etcd } from "./etcd.ts";
import { mysql } from "./mysql.ts";
import { nats } from "./nats.ts";
import { postgres } from "./postgres.ts";
import { redis, sentinel } from "./redis.ts";

const BUILT_IN: readonly Protocol[] = [etcd, redis, sentinel, postgres, mysql, nats];

/** Default ports of the schemes that only give an address, to a workload with its own client. */
export const PLAIN_SCHEMES: Readonly<Record<string, number>> = { http: 80, https: 443, tcp: 0 };

/** By the scheme of their URLs. */
export const PROTOCOLS = new Map(BUILT_IN.map((protocol) => [protocol.name, protocol]));

/** It allows other members, so that a native guest's file is a client too. */
const schema = v.object({
  name: wordSchema,
  port: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(65_535)),
  operations: v.optional(v.array(v.string())),
  servedBy: v.optional(v.picklist(["primary", "any"])),
  connect: v.function(),
  isRefusal: v.optional(v.function()),
} satisfies Record<keyof ProtocolClient, v.GenericSchema>);

/**
 * Registers a user's client. Call it only with what the user typed.
 * @throws HarnessError BAD_SCENARIO naming the file and each missing or wrong member
 */
export async function loadProtocol(path: string): Promise<void> {
  const kind = { noun: "client", schema, guide: "docs/guides/extending.md" };
  const client = await importUserModule<ProtocolClient>(path, kind);
  const { name, port, operations = [], servedBy = "primary" } = client;
  const taken = [
    "postgresql",
    ...Object.keys(PLAIN_SCHEMES),
    ...BUILT_IN.map((protocol) => protocol.name),
  ];
  if (taken.includes(name)) throw brokenModule(path, kind, `the scheme ${name} is built in`);
  const connect: Protocol["connect"] = (at) => client.connect(at);
  const isRefusal = (error: Error): boolean => client.isRefusal?.(error) === true;
  PROTOCOLS.set(name, { name, port, operations, servedBy, connect, isRefusal });
}

/** A guest's clients run in another process, which imports the export and file of this name. */
export function guestClientOf(
  { name, operations = [] }: Protocol,
  settings: Readonly<Record<string, string>> = {},
): GuestClient {
  const module = fileURLToPath(new URL(`./${name}.js`, import.meta.url));
  return { module, export: name, operations, settings };
}
