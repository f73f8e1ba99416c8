/**
 * Readiness probes, with which native-machine.ts waits until a guest program or VM image serves. An
 * open port is not enough, since many programs accept connections while they still recover.
 */
import { connect, createServer, type Server, type Socket } from "node:net";
import { setTimeout } from "node:timers/promises";
import type { Endpoint, NativeFile } from "../ports/process-file.ts";

/** The pause between attempts adds to the measured downtime, and each attempt slows the program. */
const PAUSE_MS = 10;
/** A program that stays silent for this long is probed again on a new connection. */
const ATTEMPT_MS = 1_000;
/** An operating system boots for seconds, so it is probed less often. */
const BOOT_PAUSE_MS = 200;
/** Together with the pause, gives each of a boot's probes four seconds. */
const BOOT_ATTEMPTS_OPEN = 20;
/** An emulated VM may need seconds for its first reply. */
const IMAGE_ATTEMPT_MS = 5_000;
/** How long the program of a killed host may keep its port. */
const RELEASE_MS = 3_000;
/** A reply that has not matched within this many characters is wrong. */
const REPLY_MAX = 65_536;

type ReadinessProbe = Pick<NativeFile, "listen" | "ping" | "ready" | "imageBytes">;

/**
 * Listens on the guest's port. Null if another process keeps it, which would be mistaken for the
 * program and receive the clients' writes. Retries, since a killed host's program takes a moment
 * to exit.
 */
export async function claimPort({ address: host, port }: Endpoint): Promise<Server | null> {
  for (const end = performance.now() + RELEASE_MS; performance.now() < end; ) {
    const listener = await new Promise<Server | null>((resolve) => {
      const server = createServer((socket) => socket.destroy());
      server.on("error", () => resolve(null));
      server.listen({ host, port }, () => resolve(server));
    });
    if (listener !== null) return listener;
    await setTimeout(PAUSE_MS);
  }
  return null;
}

/** Resolves when the program is ready, or once `signal` has aborted. */
export async function untilReady(
  probe: ReadinessProbe,
  signal: AbortSignal,
  onConnect?: () => void,
): Promise<void> {
  const pauseMs = probe.imageBytes === undefined ? PAUSE_MS : BOOT_PAUSE_MS / 2;
  while (!signal.aborted && !(await isReady(probe, onConnect))) await setTimeout(pauseMs);
}

/**
 * Resolves when the operating system of a VM answers on the port, if only with a reset, or once
 * `signal` has aborted. Until then the emulator accepts connections and leaves them silent.
 * Attempts overlap, since a slow reply cannot be told from none. An emulator that exits resets
 * them too, so a reset counts only if the emulator still listens afterwards.
 */
export async function untilReachable(
  { listen, ping }: ReadinessProbe,
  signal: AbortSignal,
): Promise<void> {
  const open: Socket[] = [];
  const answers = new Set<string>();
  const isAnswered = (): boolean => answers.size > 0;
  while (!signal.aborted && !isAnswered()) {
    const socket = connect({ host: listen.address, port: listen.port }, () => {
      socket.write(Buffer.from(ping, "hex"));
      for (const event of ["data", "end", "error"]) socket.on(event, () => answers.add(event));
    }).on("error", () => undefined);
    if (open.push(socket) > BOOT_ATTEMPTS_OPEN) open.shift()?.destroy();
    await setTimeout(BOOT_PAUSE_MS);
    if (!isAnswered() || answers.has("data")) continue;
    await setTimeout(BOOT_PAUSE_MS / 2);
    if (!(await isReady({ listen, ping: "", ready: null }))) answers.clear();
  }
  for (const socket of open) socket.destroy();
}

/** Explains a VM image that missed the deadline for its start. */
export function whyImageIsLate({ name, startMs }: NativeFile, hasBooted: boolean): string {
  const time = `${startMs / 1_000} s`;
  if (hasBooted) return `${name} booted, but the client's port did not answer within ${time}`;
  return `${name} did not boot within ${time}, or has no network: it must use DHCP and let the port through`;
}

function isReady(
  { listen, ping, ready, imageBytes }: ReadinessProbe,
  onConnect?: () => void,
): Promise<boolean> {
  const wanted = ready === null ? /^/ : new RegExp(ready.source, ready.flags);
  return new Promise((resolve) => {
    const socket = connect({
      host: listen.address,
      port: listen.port,
      timeout: imageBytes === undefined ? ATTEMPT_MS : IMAGE_ATTEMPT_MS,
    });
    const end = (isMatch: boolean): void => {
      socket.destroy();
      resolve(isMatch);
    };
    let reply = "";
    socket.on("connect", () => {
      onConnect?.();
      if (ping === "" && ready === null) end(true);
      else socket.write(Buffer.from(ping, "hex"));
    });
    socket.setEncoding("latin1").on("data", (text: string) => {
      reply += text;
      if (reply.search(wanted) !== -1) end(true);
      else if (reply.length > REPLY_MAX) end(false);
      // A reply can arrive in pieces, but a wrong one may leave the connection open.
      else socket.setTimeout(PAUSE_MS);
    });
    for (const event of ["error", "close", "timeout"]) socket.on(event, () => end(false));
  });
}
