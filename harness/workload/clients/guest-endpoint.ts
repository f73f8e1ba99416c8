/**
 * Opens client sessions to a guest, the application in the protected VM, over TCP. It uses the
 * client that the guest's definition names: the built-in one for the Redis protocol (RESP), or a
 * module that wraps a client library.
 */

import { Resolver } from "node:dns";
import { connect, type LookupFunction, type Socket } from "node:net";
import { findPublished } from "../../docker/file/published.ts";
import {
  type DialOptions,
  type Endpoint,
  type Pace,
  type SessionDriver,
  type SystemSession,
  TIMEOUT_MS,
} from "../../rig/connection.ts";
import { HarnessError } from "../../support/errors.ts";
import { importFile } from "../../support/user-module.ts";
import type { Address, ClientDriver, GuestClient } from "../contract.ts";
import { createConnection } from "./connection.ts";
import { DIALECTS, respSession } from "./dialects.ts";
import { DriverSession, verified } from "./driver-session.ts";

export const KV_CLIENT = { dialect: "kv" } as const satisfies GuestClient;

const RESP_PACE: Pace = { connections: 4, window: 64, retryMs: 5 };
/** Many libraries need a connection of their own for each call in flight. */
export const DRIVER_PACE: Pace = { connections: 1, window: 16, retryMs: 50 };

export function operationsOfClient(client: GuestClient = KV_CLIENT): readonly string[] {
  if ("dialect" in client) return Object.keys(DIALECTS[client.dialect]);
  if (client.operations === null) return ["ping"];
  return ["ping", "read", "write", ...(client.operations ?? [])];
}

/** @param onError told if the guest's client breaks its contract */
export function guestEndpoint(
  address: Address,
  client: GuestClient,
  onError: (error: HarnessError) => void,
): Endpoint {
  const { application } = client;
  return {
    ...(application && { tunnel: (to) => connectInStack(application, address, to) }),
    operations: operationsOfClient(client),
    pace: "dialect" in client ? RESP_PACE : DRIVER_PACE,
    address: () => address,
    dial(options = {}): SystemSession {
      if (options.driver !== undefined) return new DriverSession(options.driver, address, options);
      if ("dialect" in client)
        return respSession(createConnection(address, options), DIALECTS[client.dialect]);
      return new DriverSession(moduleDriver(client, options, onError), address, options);
    },
  };
}

function connectInStack(
  { published, memberPorts = [] }: NonNullable<GuestClient["application"]>,
  ofSwitch: Address,
  to: Address,
): Socket {
  const service = findPublished(published, to) ?? to;
  const isNamed = (name: string): boolean => name.toLowerCase() === service.address.toLowerCase();
  const member = memberPorts.find(
    ({ names, port }) => port === service.port && names.some(isNamed),
  );
  const host = member === undefined ? service.address : ofSwitch.address;
  const port = member?.outer ?? service.port;
  return connect({ host, port, family: 4, noDelay: true, lookup: askEngine });
}

const resolver = new Resolver({ timeout: 1_000, tries: 2 });

/**
 * Docker forwards the name of a stopped service, which may take ten seconds to fail. Node's own
 * lookup has two threads, so those queries would hold up all others, and the pings with them.
 */
const askEngine: LookupFunction = (name, _options, done) =>
  resolver.resolve4(name, (error, addresses) => done(error, error ? "" : (addresses[0] ?? ""), 4));

function moduleDriver(
  { module, export: name = "default", settings = null }: Extract<GuestClient, { module: string }>,
  { timeoutMs = 0 }: DialOptions,
  onError: (error: HarnessError) => void,
): SessionDriver<Address> {
  let driver: ClientDriver | undefined;
  return {
    async connect(address) {
      driver ??= (await importFile(module))[name] as ClientDriver;
      const withinMs = Math.max(timeoutMs, TIMEOUT_MS);
      return verified(driver.connect(address, settings), (client) => client.read("ping"), withinMs);
    },
    isRefusal: (error) => driver?.isRefusal?.(error),
    onMisuse(message) {
      const hint = "See docs/guides/extending.md.";
      onError(new HarnessError("WORKLOAD_FAILED", `${module}: ${message}`, { hint }));
    },
  };
}
