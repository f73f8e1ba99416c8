/** Counts the rows of a service's tables for a request file's `COUNT`. */
import type { NoResult, Services } from "../../../rig/services.ts";
import type { Count } from "../syntax/commands.ts";

export async function count(
  { service, path }: Count,
  services: Services,
  timeoutMs: number,
): Promise<ReadonlyMap<string, number> | NoResult> {
  if (path === undefined) return { error: `${service} has no client of a store that COUNT knows` };
  const found = await services.inspect({ service, path, timeoutMs });
  if ("error" in found) return found;
  if (found.kind === "file") return { error: `${path} is no folder` };
  return new Map(found.kind === "folder" ? [["files", found.files]] : []);
}
