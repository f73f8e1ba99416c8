/**
 * Tells whether copies of a compose file's services can run side by side. Each copy gets container
 * names, ports, volumes and bind mounts of its own (docker/isolation.ts), so only fixed
 * addresses and whatever lies outside the file are shared.
 */

import type { Stack } from "./stack.ts";

/** Null if they can. */
export function conflictOfCopies({ nodes }: Pick<Stack, "nodes">): string | null {
  const conflicts = nodes.flatMap(({ name, config, mayGoOutside }) => {
    if (Object.values(config.networks).some((network) => network?.ipv4_address !== undefined))
      return `${name} has a fixed ipv4_address`;
    return mayGoOutside ? `${name} may use a server outside the file` : [];
  });
  return conflicts[0] ?? null;
}
