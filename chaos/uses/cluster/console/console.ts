/**
 * Starts the web console of `faultline up --console` and builds its URL, which carries the access
 * token. server.ts accepts the connections, and pages.ts serves each open browser tab.
 */

import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { STATE } from "../../../../harness/bed/compose/layout.ts";
import { usesContainers } from "../../../../harness/record/beds.ts";
import { startMonitoring } from "../metrics.ts";
import type { ClusterService } from "../service.ts";
import { type PageOptions, Pages } from "./pages.ts";
import { startConsoleServer } from "./server.ts";

/** docker-compose.yml publishes this port of the controller on the machine's loopback. */
const IN_CONTAINER = { address: "0.0.0.0", port: 6390 };
const TOKEN_BYTES = 16;

/**
 * Sets `service.consoleUrl` and returns a function that stops the console.
 *
 * @param port on the user's loopback; 0 picks a free one
 * @param earlierUrl of the same cluster before a restart; its open pages then reconnect
 */
export async function startConsole(
  service: ClusterService,
  port: number,
  earlierUrl: string | null = null,
  options: PageOptions = {},
): Promise<() => void> {
  const isContainer = usesContainers(service.rig.bed);
  const earlier = earlierUrl === null ? null : new URL(earlierUrl);
  const token =
    earlier?.hash.split("=")[1] ?? tokenIn(isContainer ? STATE : service.rig.real.privateDir);
  const endpoint = isContainer
    ? IN_CONTAINER
    : { address: "127.0.0.1", port: Number(earlier?.port ?? port) };
  const pages = new Pages(service, options);
  const server = await startConsoleServer(
    { ...endpoint, token, monitoring: startMonitoring(service) },
    (socket) => pages.add(socket),
  );
  service.consoleUrl = `http://127.0.0.1:${port || server.port}/#token=${token}`;
  return () => {
    // Hosts in containers outlive their controller.
    if (service.isStopped || !isContainer) pages.announceStop();
    server.close();
    pages.close();
  };
}

/** The token is stored so that an open page reconnects to a restarted controller. */
function tokenIn(folder: string): string {
  const file = join(folder, "console-token");
  const stored = existsSync(file) ? readFileSync(file, "utf8") : "";
  if (stored.length === 2 * TOKEN_BYTES) return stored;
  const token = randomBytes(TOKEN_BYTES).toString("hex");
  writeFileSync(file, token, { mode: 0o600 });
  return token;
}
