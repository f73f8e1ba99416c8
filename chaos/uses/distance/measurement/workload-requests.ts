/**
 * Adapts `--workload` to the latency measurement of `faultline limits`. Each operation of the
 * workload is timed as one request.
 */

import type { Endpoint } from "../../../../harness/rig/connection.ts";
import type { ClusterSpec, Rig, SiteName } from "../../../../harness/rig/rig.ts";
import { HarnessError } from "../../../../harness/support/errors.ts";
import { DRIVER_PACE } from "../../../../harness/workload/clients/guest-endpoint.ts";
import { httpEndpoint } from "../../../../harness/workload/clients/http.ts";
import { dialFor } from "../../../../harness/workload/clients/own-operations.ts";
import { createRecorder } from "../../../../harness/workload/history/recorder.ts";
import type { Script, Seat } from "../../../../harness/workload/pacing/loops.ts";
import { workloadOf } from "../../../../harness/workload/registry.ts";
import { Scripts } from "../../../../harness/workload/scripts.ts";
import { traitsOf } from "../../../../harness/workload/traits.ts";
import type { RunSession } from "../../../run/session.ts";
import { offeredBy, type WorkloadChoice } from "../load/workload.ts";
import type { Chain } from "./timed.ts";

export interface RequestSource {
  readonly seat: Seat;
  /** A client at the standby's site. Only a workload has one. */
  readonly otherSeat?: Seat;
  /** @throws HarnessError with the exchange of a request that does not work */
  untilServed?(session: Pick<RunSession, "interruptibly">): Promise<void>;
  /** To perform once, before the requests. */
  readonly setUp: Chain;
  next(): Chain;
  /** Untimed work that the next request of a closed loop needs. Null if there is none. */
  prepare?(): Promise<void> | null;
  /** @throws HarnessError BAD_SCENARIO if the workload has broken its contract */
  throwIfMisused?(): void;
}

export type Source = Pick<RequestSource, "seat" | "next">;

/** Workloads give their clients different roles, so these take turns. */
const CLIENTS = 8;
const KEYS_MAX = 2_000;
/** An eighth of the default guest's memory. */
const KEPT_BYTES_MAX = 512 * 1_024;
/** Keeps the workload's keys apart from those of the sweep's own writes. */
const PREFIX = "w";
const TIMEOUT_MS = 10_000;
const SERVED_WITHIN_MS = 30_000;
export const PING = { f: "ping", key: "request", value: null, role: "load" } as const;

export function workloadSource(
  rig: Rig,
  spec: ClusterSpec,
  choice: WorkloadChoice,
  valueBytes: number,
): RequestSource {
  const { name, options } = choice;
  const recorder = createRecorder(
    () => undefined,
    () => rig.now(),
  );
  const endpoint = endpointOf(rig, spec);
  const atOtherSite = endpointOf(rig, spec, "b");
  const { replacesProbe, requests } = traitsOf(name);
  if (replacesProbe) {
    const target = {
      ...endpoint,
      lastReplyAt: rig.lastReplyAt,
      deployment: { identity: rig.real ?? rig },
    };
    const file = requests?.open({ clock: rig.clientClock, target, isTimedOnly: true });
    const seatAt = (cluster: Endpoint): Seat => {
      const http = file?.endpoint(cluster) ?? httpEndpoint(new URL(name), options, cluster);
      return { recorder, dial: () => http.dial({ timeoutMs: TIMEOUT_MS }) };
    };
    return {
      untilServed: ({ interruptibly }) =>
        interruptibly(async () => file?.prove(SERVED_WITHIN_MS)).finally(() => file?.close()),
      seat: seatAt(endpoint),
      otherSeat: seatAt(atOtherSite),
      setUp: { choices: [] },
      next: () => ({ choices: [PING], ended: () => undefined }),
    };
  }
  let misuse: string | undefined;
  const onMisuse = (why: string): void => {
    misuse ??= why;
  };
  const owner = { definition: workloadOf(name), options, clock: rig.clientClock, onMisuse };
  const { operations } = endpoint;
  const keysMax = Math.min(KEYS_MAX, Math.floor(KEPT_BYTES_MAX / valueBytes));
  const sizes = { clients: CLIENTS, valueBytes, keysMax };
  const context = { ...sizes, options, operations, seed: spec.seed, prefix: PREFIX };
  const scripts = new Scripts({ ...owner, context, thinkMs: 0, isFaultWindow: () => false });
  const idle: Script[] = Array.from({ length: CLIENTS }, (_, index) => scripts.client(index));
  let clients = CLIENTS;
  return {
    seat: { recorder, dial: () => dialFor(owner, endpoint, { timeoutMs: TIMEOUT_MS }) },
    otherSeat: { recorder, dial: () => dialFor(owner, atOtherSite, { timeoutMs: TIMEOUT_MS }) },
    setUp: { choices: scripts.setUp() },
    next() {
      const script = idle.shift() ?? scripts.client(clients++);
      const ended: Chain["ended"] = (ending) => {
        script.ended(ending);
        idle.push(script);
      };
      // A generator that has failed is reported after the phase.
      return { choices: [script.next() ?? PING], ended };
    },
    throwIfMisused() {
      if (misuse === undefined) return;
      const hint = "See docs/guides/extending.md.";
      throw new HarnessError("BAD_SCENARIO", `${name}: ${misuse}`, { hint });
    },
  };
}

/** @param from the clients' site. By default they are beside the active host. */
function endpointOf(rig: Rig, spec: ClusterSpec, from?: SiteName): Endpoint {
  const endpoint = {
    operations: offeredBy(spec),
    pace: DRIVER_PACE,
    dial: (options) => rig.connect(from ?? "a", options),
    tunnel: rig.tunnel?.bind(rig, from ?? "a"),
  } satisfies Endpoint;
  const addresses = rig.clients?.() ?? [];
  const active = rig.hosts().find(({ runs }) => runs)?.host;
  const usual = addresses.find(({ site }) => site === active) ?? addresses[0];
  const address = from === "b" ? addresses[1] : usual;
  return address === undefined || rig.tunnel !== undefined
    ? endpoint
    : { ...endpoint, address: () => address };
}
