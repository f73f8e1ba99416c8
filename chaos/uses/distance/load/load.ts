/**
 * The load that was asked about. Latency, throughput, the hot row, bandwidth, resync and the recovery
 * site all take it from here.
 */
import { VALUE_BYTES } from "../../../../harness/workload/builtin/generator.ts";
import type { LoadSummary } from "../../../../reports/limits/load.ts";
import type { Basis } from "../../../../reports/limits/sweep.ts";
import type { RequestShape } from "./request-shape.ts";
import type { WorkloadChoice } from "./workload.ts";

export interface AskedLoad extends LoadSummary {
  readonly request?: RequestShape | undefined;
  /** Takes the place of `request` if that is too long to repeat. */
  readonly batch?: Basis["batch"];
  readonly workload?: WorkloadChoice | undefined;
  /** The clients use the model of an ordinary database, instead of the guest itself. */
  readonly isDatabase: boolean;
}

/** The largest value that a built-in guest stores. The database's log takes larger writes. */
export const RECORD_BYTES = 32_768;
/** Real processes are not asked for more requests a second, and no more are kept as samples. */
export const SAMPLED_RATE_MAX = 10_000;

/** What one unit of the load is. */
export function unitOf({ request, workload }: AskedLoad): "write" | "request" {
  return (request ?? workload) === undefined ? "write" : "request";
}

/** Whether only the simulator can run the database under this load. */
export function isBeyondRealHosts({ isDatabase, rate = 0, valueBytes }: AskedLoad): boolean {
  return isDatabase && (rate > SAMPLED_RATE_MAX || valueBytes > RECORD_BYTES);
}

/** One client with small writes, for a cluster that only counts round trips and checks the data. */
export const LIGHT_LOAD = { rate: undefined, clients: 1, valueBytes: VALUE_BYTES } as const;

export function summaryOfLoad({
  rate,
  clients,
  commits,
  rows,
  valueBytes,
  isSizeAssumed,
  isBytesOnly,
  bytes,
}: AskedLoad): LoadSummary {
  return { rate, clients, commits, rows, valueBytes, isSizeAssumed, isBytesOnly, bytes };
}
