/** The fields of an adapter that depend on its options. */
import { inspect } from "node:util";
import { HarnessError } from "../../support/errors.ts";
import type { Adapter, AdapterOptions } from "./adapter.ts";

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

function wrongResult({ name }: Adapter, rule: string, got: unknown): HarnessError {
  const hint = "See docs/guides/adapters.md.";
  return new HarnessError("BAD_SCENARIO", `${name}: ${rule}, got ${inspect(got)}`, { hint });
}
