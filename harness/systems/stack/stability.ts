/**
 * How long the services of a compose file may take to recover: `healthAllowanceMs` derives that from
 * the file's health checks, and `watchServices` waits until the restarted ones have stayed up.
 */
import * as v from "valibot";
import type { ContainerBed } from "../../bed/containers/bed.ts";
import { watchStability } from "../../check/services/stability.ts";
import type { ServiceConfig } from "../../docker/file/deployment.ts";
import type { Stack } from "../../docker/file/stack.ts";
import type { SystemSpec } from "../../rig/rig.ts";
import { duration } from "../../support/input/quantities.ts";

export const STABILITY_OPTIONS = { stableMs: v.optional(duration({ min: 1 })) };
/** Docker's defaults. */
const HEALTH = { intervalMs: 30_000, retries: 3 };
const UNITS = { h: 3_600_000, m: 60_000, s: 1_000, ms: 1, us: 0.001, µs: 0.001, ns: 0 };

/** Reads a duration as Compose prints it, such as `1m30s`. */
export function composeMs(text: unknown): number | undefined {
  if (typeof text !== "string") return undefined;
  const parts = [...text.matchAll(/([\d.]+)(h|ms|m|s|us|µs|ns)/g)];
  return parts.reduce(
    (sum, [, count, unit]) => sum + Number(count) * UNITS[unit as keyof typeof UNITS],
    0,
  );
}

/** The longest that the file's health checks let a service take before it counts as unhealthy. */
export function healthAllowanceMs({ nodes }: Pick<Stack, "nodes">): number {
  const allowed = ({ healthcheck: check }: ServiceConfig): number => {
    if (check === undefined || check.disable === true || check.test?.[0] === "NONE") return 0;
    const intervalMs = composeMs(check["interval"]) || HEALTH.intervalMs;
    const retries = Number(check["retries"]) || HEALTH.retries;
    return (composeMs(check["start_period"]) ?? 0) + retries * intervalMs;
  };
  return Math.ceil(Math.max(0, ...nodes.map(({ isJob, config }) => (isJob ? 0 : allowed(config)))));
}

export function watchServices(
  bed: ContainerBed,
  { options }: SystemSpec,
  signal: AbortSignal | undefined,
): Promise<void> {
  const stableMs = options?.["stableMs"];
  return watchStability(bed, {
    ...(stableMs !== undefined && { stableMs: Number(stableMs) }),
    isService: (name) => bed.containers.all.some(({ node }) => node.name === name),
    isRestartDue(name) {
      const { isKilled, isFinished, isRestartDue } = bed.containers.of(name);
      return isRestartDue && !isKilled && !isFinished;
    },
    signal,
  });
}
