/**
 * Times requests on one real cluster whose link changes, as the reference for a prediction of
 * `faultline limits`. The clients talk to the guest or system itself, and nothing is estimated.
 */

import { planOf } from "../../../../chaos/run/suite/options.ts";
import { Load } from "../../../../chaos/uses/distance/measurement/clients.ts";
import { impaired } from "../../../../chaos/uses/distance/measurement/conditions.ts";
import { countFailovers } from "../../../../chaos/uses/distance/measurement/failovers.ts";
import { requestsOf } from "../../../../chaos/uses/distance/measurement/latency.ts";
import {
  loadOptionsOf,
  planOfPoint,
} from "../../../../chaos/uses/distance/measurement/run-point.ts";
import { type Context, startTestbed } from "../../../../chaos/uses/distance/measurement/testbed.ts";
import { TimedRequests } from "../../../../chaos/uses/distance/measurement/timed.ts";
import type { SweepFlags } from "../../../../chaos/uses/distance/question/flags.ts";
import { settingsOf } from "../../../../chaos/uses/distance/question/settings.ts";
import { NO_DELAY } from "../../../../harness/bed/proxy/link-table.ts";
import { makeFolder } from "../../../../harness/record/make-folder.ts";

/** Gives the latencies of this many requests, with the link, `request` and `rate` of the flags. */
type Timer = (flags: SweepFlags, count: number, idleMs?: number) => Promise<number[]>;

const READY_US = 60_000_000;
const WARM_UP = { site: "a", inFlight: 32, count: 512, minMs: 1_500, bootMs: 30_000 } as const;
/** Bytes that left on the previous link arrive within this time. */
const SETTLE_US = 100_000;
/** Requests that meet an empty queue or a new connection are left out. */
const LEAD_IN = { requests: 2, seconds: 0.3 } as const;

/** @param subject names the guest or system, with its level and the size of its writes */
export async function withReference<Result>(
  subject: SweepFlags,
  place: Pick<Context, "env"> & { readonly runDir: string },
  work: (time: Timer) => Promise<Result>,
): Promise<Result> {
  const { sites, system, method } = settingsOf({ failureTimeout: "5s", ...subject, rtt: "0" });
  const { topology } = planOf({ seed: 1, level: subject.level === "3" ? 3 : 2 });
  const spec = { ...topology, ...sites[0], ...system };
  makeFolder(place.runDir);
  const bed = await startTestbed(planOfPoint("local", spec), {
    ...place,
    signal: new AbortController().signal,
    onProgress: () => undefined,
  });
  const { rig } = bed;
  const load = new Load(bed, loadOptionsOf({ ...method, spec, isDatabase: false }));
  // `limits` draws its arrivals from seed 1.
  let seed = 1;
  const time: Timer = (flags, count, idleMs) => {
    const asked = settingsOf(flags);
    const { request, rate, impairment: link } = asked.method;
    if (request === undefined) throw new Error("a reference needs a request");
    const impairment = { ...NO_DELAY, ...link, latencyMs: asked.sites[0]?.linkDelayMs ?? 0 };
    const leadIn = LEAD_IN.requests + Math.ceil(LEAD_IN.seconds * (rate ?? 0));
    seed += 1;
    return impaired({ bed, impairment }, async () => {
      const began = rig.now();
      const timed = new TimedRequests(rig, {
        ...requestsOf({ load, isDatabase: false }, request),
        rate,
        seed,
        idleMs,
      });
      try {
        await rig.until(began + SETTLE_US);
        await timed.runTo(leadIn + count);
        await timed.finish();
      } finally {
        timed.close();
      }
      if (countFailovers(rig, began) > 0) throw new Error("a false failover");
      return timed.latencies.slice(leadIn, leadIn + count).map((ms) => ms + request.ownMs);
    });
  };
  try {
    if (!(await rig.waitFor(() => rig.isRedundant(), rig.now() + READY_US)))
      throw new Error("the cluster did not become redundant");
    await load.run(load.overwrite, WARM_UP);
    return await work(time);
  } finally {
    await rig.teardown();
  }
}
