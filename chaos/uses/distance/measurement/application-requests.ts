/** Sends the requests of a file or a URL to the application around a protected service. */

import { applicationSiteOf } from "../../../../harness/guests/compose/project/application.ts";
import { configuredGuestOf } from "../../../../harness/guests/registry.ts";
import type { Endpoint } from "../../../../harness/rig/connection.ts";
import { HarnessError } from "../../../../harness/support/errors.ts";
import { guestEndpoint } from "../../../../harness/workload/clients/guest-endpoint.ts";
import { httpEndpoint } from "../../../../harness/workload/clients/http.ts";
import { relayedServices } from "../../../../harness/workload/clients/service-relay.ts";
import { createRecorder } from "../../../../harness/workload/history/recorder.ts";
import { traitsOf } from "../../../../harness/workload/traits.ts";
import { invariant } from "../../../../node/core/invariant.ts";
import { FAILED_REQUEST_MS } from "../../../../reports/limits/sweep.ts";
import { Incomplete } from "./clients.ts";
import type { Experiment } from "./experiment.ts";
import { TimedRequests } from "./timed.ts";
import { PING, type RequestSource } from "./workload-requests.ts";

/** Only a request file can have a read. */
export type ApplicationRequests = Readonly<{ write: RequestSource; read?: RequestSource }>;

/** The harness gives up on a load after 15 s without a reply. */
const TIMEOUT_MS = 14_000;
/** Fills the application's caches and connection pool. */
const WARM_UP = { requests: 50, fewest: 3, ms: 2_000 } as const;
const RETRY_MS = 100;

/**
 * Sends the file's setup, and tests its write and its read.
 * @throws HarnessError with the exchange of a request that does not work
 */
export async function openApplication(experiment: Experiment): Promise<ApplicationRequests> {
  const { bed, session, workload } = experiment;
  const { rig } = bed;
  const spec = session.plan.topology;
  const { client } = configuredGuestOf(spec);
  const address = rig.clients?.()[applicationSiteOf(spec) === "a" ? 0 : 1];
  invariant(workload !== undefined && address !== undefined, "it has requests and a site");
  invariant(client?.application !== undefined, "its service has a client");
  // Only the service's own protocol reports errors, and no request uses it.
  const endpoint = guestEndpoint(address, client, () => undefined);
  const recorder = createRecorder(
    () => undefined,
    () => rig.now(),
  );
  const sourceOf = (http: Endpoint): RequestSource => ({
    seat: { recorder, dial: () => http.dial({ timeoutMs: TIMEOUT_MS }) },
    setUp: { choices: [] },
    next: () => ({ choices: [PING], ended: () => undefined }),
  });
  const { requests } = traitsOf(workload.name);
  if (requests === undefined) {
    const write = sourceOf(httpEndpoint(new URL(workload.name), workload.options, endpoint));
    await warmUp(experiment, write, client.application.startMs).catch((error: unknown) => {
      if (!(error instanceof Incomplete)) throw error;
      const hint = "Check the URL and its port, and the logs in the run folder.";
      throw new HarnessError("WORKLOAD_FAILED", `${workload.name}: ${error.message}`, { hint });
    });
    return { write };
  }
  // With this identity, the clients of the failover do not repeat the setup.
  const target = {
    ...endpoint,
    services: relayedServices(),
    lastReplyAt: rig.lastReplyAt,
    deployment: { identity: rig.real ?? rig },
  };
  const use = { options: workload.options, skipsCommands: true };
  const file = requests.open({ clock: rig.clientClock, target, ...use });
  const { startMs } = client.application;
  await session
    .interruptibly(() => file.prove(startMs, experiment.onStep))
    .finally(() => file.close());
  const write = sourceOf(file.endpoint(endpoint));
  if (!requests.hasRead(use)) return { write };
  const writeOnce = async (): Promise<void> => {
    const writer = write.seat.dial({});
    await new Promise((done) => writer.invoke(PING.f, [], done));
    writer.close();
  };
  const prepare = () => (file.hasUnreadWrite() ? null : writeOnce());
  return { write, read: { ...sourceOf(file.readEndpoint(endpoint)), prepare } };
}

/** @throws Incomplete if the requests still fail after `patienceMs` */
export async function warmUp(
  { bed: { rig }, session }: Experiment,
  source: RequestSource,
  patienceMs: number,
): Promise<void> {
  const began = rig.now();
  const isServed = (): boolean => {
    const latest = timed.latencies.slice(-WARM_UP.fewest);
    return latest.length === WARM_UP.fewest && latest.every((ms) => ms < FAILED_REQUEST_MS);
  };
  const isOver = (): boolean => {
    const elapsedMs = (rig.now() - began) / 1_000;
    if (!isServed()) return timed.failed > 0 && elapsedMs > patienceMs;
    return timed.latencies.length >= WARM_UP.requests || elapsedMs > WARM_UP.ms;
  };
  const thinkMs = (): number => (timed.latencies.at(-1) === FAILED_REQUEST_MS ? RETRY_MS : 0);
  const options = { ...source, rate: undefined, seed: session.plan.seed, isOver, thinkMs };
  const timed: TimedRequests = new TimedRequests(rig, options);
  try {
    await timed.runTo(Infinity);
  } finally {
    timed.close();
  }
  if (!isServed()) throw new Incomplete(`the requests keep failing: ${timed.lastError}`);
}
