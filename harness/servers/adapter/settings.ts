/** An adapter's settings, with their defaults and for the chosen options. */

import { inspect } from "node:util";
import { HarnessError } from "../../support/errors.ts";
import type { Adapter, AdapterOptions, ServedBy } from "./adapter.ts";

/** @throws HarnessError BAD_SCENARIO unless the adapter gives a positive time */
export function failoverMsOfAdapter(adapter: Adapter, options: AdapterOptions): number {
  // Election timeouts are commonly drawn from up to twice their setting.
  const ms =
    adapter.failoverMs === undefined
      ? 2 * Math.max(1_000, ...Object.values(adapter.timeouts?.(options) ?? {}))
      : adapter.failoverMs(options);
  if (Number.isFinite(ms) && ms > 0) return ms;
  throw wrongResult(adapter, "failoverMs() and timeouts() must give milliseconds", ms);
}

/** @throws HarnessError BAD_SCENARIO for any other result */
export function servedByOf(adapter: Adapter, options: AdapterOptions): ServedBy {
  const { servedBy = "primary" } = adapter;
  const given: unknown = typeof servedBy === "function" ? servedBy(options) : servedBy;
  if (given === "primary" || given === "any") return given;
  throw wrongResult(adapter, 'servedBy() must return "primary" or "any"', given);
}

export function startMsOf(adapter: Adapter, options: AdapterOptions): number {
  return adapter.startMs ?? Math.max(60_000, 10 * failoverMsOfAdapter(adapter, options));
}

export function clientPortOf({ ports, clientPort = ports[0] ?? 0 }: Adapter): number {
  return clientPort;
}

function wrongResult({ name }: Adapter, rule: string, got: unknown): HarnessError {
  const hint = "See docs/guides/adapters.md.";
  return new HarnessError("BAD_SCENARIO", `${name}: ${rule}, got ${inspect(got)}`, { hint });
}
