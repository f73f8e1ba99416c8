/** Which servers of the built-in adapters are installed. All of them are optional. */

import type { StartContext } from "../../../../harness/rig/definition.ts";
import { HarnessError } from "../../../../harness/support/errors.ts";
import { SYSTEMS } from "../../../../harness/systems/registry.ts";

interface Server {
  readonly name: string;
  readonly state: "ok" | "warn";
  readonly found: string;
  readonly hint: string | null;
}

export function findServers(env: StartContext["env"]): Promise<readonly Server[]> {
  const systems = SYSTEMS.filter((system) => "installed" in system);
  return Promise.all(
    systems.map(async (system): Promise<Server> => {
      const { name } = system;
      try {
        const found = (await system.installed?.(env)) ?? "version unknown";
        return { name, state: "ok", found, hint: null };
      } catch (error: unknown) {
        if (!(error instanceof HarnessError)) throw error;
        const found = `${error.message}; only --system ${name} needs it`;
        return { name, state: "warn", found, hint: error.hint };
      }
    }),
  );
}
