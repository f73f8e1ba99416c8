/** Which optional programs are installed: the adapters' servers, and native guests' tools. */

import { mounterHere, requireMountTools } from "../../../../harness/bed/process/mount-tools.ts";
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
  return Promise.all([
    ...systems.map(({ name, installed }) =>
      find(name, `--system ${name}`, async () => (await installed?.(env)) ?? "version unknown"),
    ),
    find("native guests", "--guest postgres, redis or a program", async () => {
      requireMountTools(env);
      return mounterHere() === "loop" ? "ext4 on a loop device" : "fuse2fs; root gets real ext4";
    }),
  ]);
}

async function find(name: string, user: string, look: () => Promise<string>): Promise<Server> {
  try {
    return { name, state: "ok", found: await look(), hint: null };
  } catch (error: unknown) {
    if (!(error instanceof HarnessError)) throw error;
    const found = `${error.message}; only ${user} needs it`;
    return { name, state: "warn", found, hint: error.hint };
  }
}
