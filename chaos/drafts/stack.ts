/** Starts the throwaway copy of the user's services on which the drafts are tried. No fault hits it. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as v from "valibot";
import type { Endpoint } from "../../harness/rig/connection.ts";
import type { StartContext } from "../../harness/rig/definition.ts";
import type { Services } from "../../harness/rig/services.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { loadSystem, startSystem } from "../../harness/systems/registry.ts";
import { invariant } from "../../node/core/invariant.ts";
import { clusterSpec, topologySchema } from "../plan/topology.ts";

export interface TrialStack {
  /** Every request goes through it, so none leaves the stack. */
  readonly tunnel: NonNullable<Endpoint["tunnel"]>;
  readonly services: Services;
}

/** Runs `use` on a stack with empty volumes, and removes that afterwards. */
export type WithStack = <Result>(use: (stack: TrialStack) => Promise<Result>) => Promise<Result>;

/** @param system the compose files, as `--system` names them */
export function throwawayStack(
  system: string,
  context: Pick<StartContext, "env" | "signal"> & { onProgress(line: string): void },
): WithStack {
  return async (use) => {
    const name = await loadSystem(system, "/", context.env);
    const spec = clusterSpec(v.parse(topologySchema, {}), { system: name, seed: 1, level: 2 });
    const runDir = mkdtempSync(join(tmpdir(), "faultline-init-"));
    try {
      const start = { ...context, runDir, scenario: "init" };
      const rig = await startSystem("containers", spec, start).catch(withoutRunFolder);
      try {
        const { tunnel, services } = rig;
        invariant(tunnel !== undefined && services !== undefined, "a stack has services");
        return await use({ tunnel: (to) => tunnel("a", to), services });
      } finally {
        for (const left of await rig.teardown()) context.onProgress(`could not remove ${left}`);
      }
    } finally {
      rmSync(runDir, { recursive: true, force: true });
    }
  };
}

/** The usual hints name the logs of a run and its options, which `init` does not have. */
function withoutRunFolder(error: unknown): never {
  if (!(error instanceof HarnessError && error.code.startsWith("PROCESS_"))) throw error;
  const hint =
    "Check that `docker compose up --wait` works with empty volumes, within two minutes.";
  throw new HarnessError(error.code, error.message, { hint, cause: error });
}
