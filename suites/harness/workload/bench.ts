/** A workload beside fake guests, with its history in memory; all of it ends with the test. */
import type { Test } from "tap";
import type { Clock, Endpoint } from "../../../harness/rig/connection.ts";
import { guestEndpoint, KV_CLIENT } from "../../../harness/workload/clients/guest-endpoint.ts";
import { createRecorder, type Recorder } from "../../../harness/workload/history/recorder.ts";
import type { Seat } from "../../../harness/workload/pacing/loops.ts";
import {
  PROBE_PERIOD_US,
  type Probe,
  probeWrite,
  startProbe,
} from "../../../harness/workload/probe/probe.ts";
import { realClock } from "../../../harness/workload/real-clock.ts";
import { type LoadOptions, RunningLoad } from "../../../harness/workload/workload.ts";
import { type FakeGuest, startFakeGuest } from "./fake-guest.ts";
import { type KeptHistory, keepHistory } from "./kept-history.ts";

interface Bench {
  readonly history: KeptHistory;
  readonly recorder: Recorder;
  readonly now: () => number;
}

/** Closed with the test, also after a failure: nothing keeps the file from ending. */
export async function guestOf(t: Test, port = 0): Promise<FakeGuest> {
  const guest = await startFakeGuest(port);
  t.teardown(() => guest.close());
  return guest;
}

/** A started workload that ends with the test. */
export async function workloadOf(
  t: Test,
  options: Omit<LoadOptions, "clock" | "onError"> & Pick<Clock, "now">,
): Promise<RunningLoad> {
  const onError = (error: Error): void => void t.error(error);
  const workload = new RunningLoad({ ...options, clock: realClock(options.now), onError });
  t.teardown(() => workload.close());
  await workload.start();
  return workload;
}

export function seatAt({ port }: FakeGuest, recorder: Recorder): Seat {
  return { recorder, dial: (events) => endpointOf(port).dial(events) };
}

export function probeOf(guest: FakeGuest, recorder: Recorder, now: Clock["now"]): Probe {
  return startProbe(realClock(now), {
    seat: seatAt(guest, recorder),
    connections: 4,
    periodUs: PROBE_PERIOD_US,
    choose: (slot) => probeWrite("", slot),
  });
}

export function bench(): Bench {
  const history = keepHistory();
  const start = process.hrtime.bigint();
  const now = (): number => Number((process.hrtime.bigint() - start) / 1_000n);
  return { history, recorder: createRecorder(history.write, now), now };
}

export const targetOf = (port: number): { address: string; port: number } => ({
  address: "127.0.0.1",
  port,
});

export const endpointOf = (port: number): Endpoint =>
  guestEndpoint(targetOf(port), KV_CLIENT, () => undefined);

/** One guest a site: s1, s2. */
export const at = (...guests: readonly FakeGuest[]): LoadOptions["targets"] =>
  guests.map(({ port }, index) => ({ site: `s${index + 1}`, target: endpointOf(port) }));

export const SPEC = {
  kind: "reference",
  clients: 8,
  thinkMs: 1,
  warmUpMs: 0,
  calmMs: 0,
  seed: 1,
} as const;
