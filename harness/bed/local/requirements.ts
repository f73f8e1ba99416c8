/** Checks what the test bed `local` needs of the operating system, before anything is started. */
import { createServer } from "node:net";
import { HarnessError } from "../../support/errors.ts";

/** One of the addresses of `address-plan.ts`. */
const SAMPLE_ADDRESS = "127.250.101.201";

/** Whether all of 127.0.0.0/8 is loopback, as on Linux. */
export function hasLoopbackRange(): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once("error", () => resolve(false));
    server.listen({ host: SAMPLE_ADDRESS, port: 0, exclusive: true }, () => {
      server.close(() => resolve(true));
    });
  });
}

/**
 * Faults need signals and process groups.
 * @throws HarnessError NO_CLUSTER_NUMBER
 */
export function requirePosix(platform: string = process.platform): void {
  if (platform !== "win32") return;
  const message =
    "bed local needs Linux or macOS, since Windows cannot pause a process by a signal";
  throw new HarnessError("NO_CLUSTER_NUMBER", message, {
    hint: "Use WSL 2, --bed compose (Docker) or --bed sim. In place of `up`, run docker compose up.",
  });
}

/**
 * A third-party server has the same port on every node, and its processes are found in /proc.
 * @throws HarnessError NO_CLUSTER_NUMBER
 */
export async function requireLinux(subject: string, hint: string): Promise<void> {
  const isLinux = process.platform === "linux";
  if (isLinux && (await hasLoopbackRange())) return;
  const need = isLinux
    ? "all of 127.0.0.0/8 on loopback"
    : `Linux, and this is ${process.platform}`;
  throw new HarnessError("NO_CLUSTER_NUMBER", `${subject} needs ${need}`, { hint });
}
