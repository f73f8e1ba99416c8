/**
 * Lets concurrent local runs share a machine. Each reserves a cluster number n, which gives it the
 * loopback range 127.n.0.0/16 (`address-plan.ts`), or else a block of ports (`port-block.ts`).
 * The caller releases the number at teardown.
 */
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { connect, createServer, type Server } from "node:net";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import { HarnessError } from "../../support/errors.ts";
import type { ProxySource } from "../proxy/find-proxy.ts";
import { createProxyLinks, textOf } from "../proxy/proxy-links.ts";
import {
  type AddressPlan,
  boundEndpoints,
  CLUSTER_NUMBER_MAX,
  type Members,
  planAddresses,
  reservationOf,
} from "./address-plan.ts";
import { listeningIn } from "./leftovers.ts";
import { clusterOfProxy, proxyPrefix } from "./link-names.ts";
import { blockReservationOf, LOCALHOST, PORT_BLOCKS, planPortBlock } from "./port-block.ts";
import { hasLoopbackRange } from "./requirements.ts";

/** After this many numbers with a busy port, the cause is assumed to be a wildcard listener. */
const PORT_CLASHES_MAX = 8;
/** Used where a Redis listens on port 6379 of all addresses. */
export const SPARE_CLIENT_PORT = 7_379;

export interface ClusterNumber {
  readonly plan: AddressPlan;
  /** The cluster's open ports as `address:port`, without its reservation. */
  listening(): Promise<readonly string[]>;
  /** Idempotent. */
  release(): Promise<void>;
}

/** What a cluster number stands for on this machine. */
interface Numbering {
  readonly count: number;
  reservationOf(number: number): Endpoint;
  plan(number: number, members: Members): Promise<AddressPlan>;
  listening(plan: AddressPlan): Promise<readonly string[]>;
}

const BY_ADDRESS: Numbering = {
  count: CLUSTER_NUMBER_MAX,
  reservationOf,
  plan: (number, members) => avoidingRedis(planAddresses(number, members)),
  listening: async ({ number, reservation }) =>
    listeningIn(number).filter((endpoint) => endpoint !== textOf(reservation)),
};

const BY_PORT: Numbering = {
  count: PORT_BLOCKS,
  reservationOf: blockReservationOf,
  plan: async (number, members) => planPortBlock(number, members),
  listening: async (plan) => (await allTaken(boundEndpoints(plan))).map(textOf),
};

async function numberingHere(): Promise<Numbering> {
  return (await hasLoopbackRange()) ? BY_ADDRESS : BY_PORT;
}

/**
 * Reserves a cluster number by binding a port, which the kernel frees when this process ends. All
 * other ports of the plan are tested too.
 * @param first the number to try first, 1 to 250, so that concurrent runs rarely collide
 * @param isProxyShared skips the port of an external proxy. Default false
 * @throws HarnessError NO_CLUSTER_NUMBER if all are taken or loopback is down; PORT_TAKEN if
 * a port is busy for each number tried
 */
export async function reserveClusterNumber(
  members: Members,
  first: number,
  options: { readonly isProxyShared?: boolean; readonly port?: number | undefined } = {},
): Promise<ClusterNumber> {
  const { isProxyShared = false, port } = options;
  const numbering = await numberingHere();
  let clashes = 0;
  for (let step = 0; step < numbering.count; step += 1) {
    const number = ((first - 1 + step) % numbering.count) + 1;
    const reservation = await bind(numbering.reservationOf(number));
    if (reservation === null) continue;
    const plan = withClientPort(await numbering.plan(number, members), port);
    const endpoints = boundEndpoints(plan);
    const taken = await firstTaken(
      isProxyShared ? endpoints.filter((endpoint) => endpoint !== plan.proxyApi) : endpoints,
    );
    if (taken === null)
      return {
        plan,
        listening: () => numbering.listening(plan),
        release: () => close(reservation),
      };
    await close(reservation);
    if (port !== undefined) await requireClientPorts(plan);
    clashes += 1;
    if (numbering === BY_PORT || clashes < PORT_CLASHES_MAX) continue;
    const message = `port ${taken.port} is taken in every cluster, as at ${taken.address}`;
    const hint = `End the program that listens on port ${taken.port} of all addresses.`;
    throw new HarnessError("PORT_TAKEN", message, { hint });
  }
  throw new HarnessError("NO_CLUSTER_NUMBER", `all ${numbering.count} cluster numbers are taken`, {
    hint: "End other runs: each holds one number while it runs.",
  });
}

async function avoidingRedis(plan: AddressPlan): Promise<AddressPlan> {
  if ((await firstTaken([...plan.clients.values()])) === null) return plan;
  return withClients(plan, ({ address }) => ({ address, port: SPARE_CLIENT_PORT }));
}

function withClientPort(plan: AddressPlan, port: number | undefined): AddressPlan {
  if (port === undefined) return plan;
  return withClients(plan, (_, index) => ({ address: LOCALHOST, port: port + index }));
}

function withClients(
  plan: AddressPlan,
  move: (endpoint: Endpoint, index: number) => Endpoint,
): AddressPlan {
  const clients = [...plan.clients].map(([key, at], index) => [key, move(at, index)] as const);
  return { ...plan, clients: new Map(clients) };
}

/** On macOS, a bind to 127.0.0.1 succeeds beside a listener on all addresses. */
async function firstListening(endpoints: readonly Endpoint[]): Promise<Endpoint | null> {
  for (const endpoint of endpoints) {
    const socket = connect(endpoint.port, endpoint.address);
    const connected = once(socket, "connect", { signal: AbortSignal.timeout(1_000) });
    const isListening = await connected.then(
      () => true,
      () => false,
    );
    socket.destroy();
    if (isListening) return endpoint;
  }
  return null;
}

/** Another cluster number would not free a port that the user chose. */
async function requireClientPorts({ clients }: AddressPlan): Promise<void> {
  const endpoints = [...clients.values()];
  const taken = (await firstTaken(endpoints)) ?? (await firstListening(endpoints));
  if (taken === null) return;
  throw new HarnessError("PORT_TAKEN", `port ${taken.port} of ${LOCALHOST} is in use`, {
    hint: "Choose another --port. A second site uses the next port too.",
  });
}

/**
 * Reserves a cluster number for this proxy. It first removes links that dead runs left on an
 * external server, whose ports would block their numbers.
 * @throws HarnessError as `reserveClusterNumber`; PROXY_FAILED if the server does not reply
 */
export async function reserveProxiedNumber(
  source: ProxySource,
  members: Members,
  port?: number,
  first: number = randomInt(CLUSTER_NUMBER_MAX) + 1,
): Promise<ClusterNumber> {
  const isProxyShared = source.kind === "url";
  if (isProxyShared) await removeDeadProxies(source.url);
  return reserveClusterNumber(members, first, { isProxyShared, port });
}

async function removeDeadProxies(url: string): Promise<void> {
  const server = createProxyLinks(url);
  const numbering = await numberingHere();
  const numbers = new Set((await server.names()).map(clusterOfProxy));
  for (const number of numbers) {
    if (number === null || number > numbering.count) continue;
    // Null if a run holds the number.
    const reservation = await bind(numbering.reservationOf(number));
    if (reservation === null) continue;
    try {
      await server.sweep(proxyPrefix(number));
    } finally {
      await close(reservation);
    }
  }
}

export async function firstTaken(endpoints: readonly Endpoint[]): Promise<Endpoint | null> {
  return (await allTaken(endpoints))[0] ?? null;
}

async function allTaken(endpoints: readonly Endpoint[]): Promise<readonly Endpoint[]> {
  const bound = await Promise.all(endpoints.map(bind));
  await Promise.all(bound.filter((server) => server !== null).map(close));
  return endpoints.filter((_, index) => bound[index] === null);
}

/** Returns null if the address is in use. */
export function bind({ address, port }: Endpoint): Promise<Server | null> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.once("error", (cause: NodeJS.ErrnoException) => {
      if (cause.code === "EADDRINUSE") resolve(null);
      else reject(noLoopback(address, cause));
    });
    server.listen({ host: address, port, exclusive: true }, () => resolve(server));
  });
}

function close(server: Server): Promise<void> {
  return new Promise((resolve) => {
    // The only error is that it is closed already.
    server.close(() => resolve());
  });
}

function noLoopback(address: string, cause: NodeJS.ErrnoException): HarnessError {
  return new HarnessError("NO_CLUSTER_NUMBER", `cannot bind ${address}: ${cause.message}`, {
    hint: "Check that loopback is up and that this user may listen on the port. Otherwise use --bed compose or --bed sim.",
    cause,
  });
}
