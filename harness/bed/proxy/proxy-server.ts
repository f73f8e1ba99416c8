/**
 * Starts the Toxiproxy server of a run, or attaches to an external one. Call `spawnProxy`, await
 * `ready`, and `stop` it at teardown.
 */
import type { Endpoint } from "../../../node/ports/process-file.ts";
import { HarnessError, messageOf } from "../../support/errors.ts";
import { type Child, lastLines, spawnChild, waitForEnd } from "../process/child.ts";
import { pause } from "../process/deadline.ts";
import { guarded, trashGuard } from "../process/guard.ts";
import type { ProxySource } from "./find-proxy.ts";
import { PROXY_VERSION } from "./install-proxy.ts";
import { connect, createProxyLinks, type ProxyLinks, readProxyVersion } from "./proxy-links.ts";
import { tryToxics } from "./try-toxics.ts";

/** A start takes 15 ms (2 cores, idle). */
const READY_DEADLINE_MS = 5_000;
const READY_POLL_MS = 5;
const END_DEADLINE_MS = 2_000;
/** Toxiproxy hands each chunk to other goroutines. On one thread, that needs no wake-up. */
const ONE_THREAD = { GOMAXPROCS: "1" };

/** With a token, Toxiproxy 2.13 would refuse our calls. The user's is meant for another server. */
const NO_TOKEN = { TOXIPROXY_AUTH_TOKEN: "" };

/** The binaries that have passed their trial in this process. */
const trusted = new Set<string>();

/** A server that may not answer yet. */
export interface SpawnedProxy {
  /** Null for an external server. */
  readonly process: Child | null;
  readonly links: ProxyLinks;
  /**
   * Waits until the server responds, and returns its name for records: `toxiproxy 2.12.0` or
   * `embedded (API of toxiproxy 2.12.0)`.
   * @throws HarnessError PROXY_FAILED if it exits, does not respond in time or fails its trial
   */
  ready(): Promise<string>;
  /**
   * Stops a spawned server, or removes this run's links from an external one. Returns what it could
   * not clean up. Idempotent.
   */
  stop(): Promise<readonly string[]>;
}

export interface SpawnProxyOptions {
  /** API address of a spawned server. */
  readonly api: Endpoint;
  readonly logFile: string;
  /** Folder that a watcher process removes when the harness is killed; null: none. */
  readonly trash: string | null;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/**
 * Starts a server that exits whenever the harness does, or attaches to a running one.
 * @throws HarnessError PROCESS_EXITED if it cannot be started
 */
export async function spawnProxy(
  source: ProxySource,
  options: SpawnProxyOptions,
): Promise<SpawnedProxy> {
  if (source.kind === "url") return attachProxy(source.url, options);
  const { address, port } = options.api;
  const url = `http://${address}:${port}`;
  const program = source.kind === "embedded" ? [process.execPath, source.path] : [source.path];
  const child = await spawnChild({
    name: "toxiproxy",
    command: guarded([...program, "-host", address, "-port", String(port)], options.trash),
    env: { ...ONE_THREAD, ...options.env, ...NO_TOKEN },
    stderrFile: options.logFile,
    stdout: "stderr",
  });
  return {
    process: child,
    links: createProxyLinks(url, options.logFile),
    async ready() {
      const version = await untilAnswers(child, url);
      if (source.kind === "embedded") return `embedded (API of toxiproxy ${PROXY_VERSION})`;
      if (source.version === null) await requireToxics(source.path, version, url);
      return `toxiproxy ${source.version ?? version}`;
    },
    stop: () => stopServer(child),
  };
}

async function requireToxics(path: string, version: string, url: string): Promise<void> {
  if (trusted.has(path)) return;
  const failures = await tryToxics(connect(url), new URL(url).hostname);
  if (failures.length > 0) {
    const message = `toxiproxy ${version} at ${path} failed a trial of these faults: ${failures.join(", ")}`;
    const hint = 'Set FAULTLINE_TOXIPROXY to the path of Toxiproxy 2.12 or 2.13, or to "embedded".';
    throw new HarnessError("PROXY_FAILED", message, { hint });
  }
  trusted.add(path);
}

async function attachProxy(url: string, { trash, env }: SpawnProxyOptions): Promise<SpawnedProxy> {
  const links = createProxyLinks(url);
  const guard =
    trash === null
      ? null
      : await spawnChild({
          name: "guard",
          command: trashGuard(trash),
          env,
          stderrFile: "/dev/null",
          stdout: "stderr",
        });
  return {
    process: null,
    links,
    ready: async () => `toxiproxy ${await readProxyVersion(url)}`,
    async stop() {
      const left = guard === null ? [] : await stopServer(guard);
      try {
        await links.remove();
        return left;
      } catch (error: unknown) {
        return [...left, `links of the shared proxy (${messageOf(error)})`];
      }
    },
  };
}

async function untilAnswers(child: Child, url: string): Promise<string> {
  const deadline = performance.now() + READY_DEADLINE_MS;
  for (; ; await pause(READY_POLL_MS)) {
    try {
      return await readProxyVersion(url);
    } catch (cause: unknown) {
      if (child.exit() !== null || performance.now() > deadline) {
        const why = child.exit() === null ? `no answer within ${READY_DEADLINE_MS} ms` : "it ended";
        const message = `toxiproxy at ${url}: ${why}: ${lastLines(child.stderrFile, 2)}`;
        const hint = `Read ${child.stderrFile}.`;
        throw new HarnessError("PROXY_FAILED", message, { hint, cause });
      }
    }
  }
}

async function stopServer(child: Child): Promise<readonly string[]> {
  child.kill();
  const isGone = await waitForEnd(child, END_DEADLINE_MS);
  return isGone ? [] : [`process ${child.name} (${child.pid})`];
}
