/**
 * Opens the test bed `local`, which runs each node as a child process on loopback addresses, with
 * its links through Toxiproxy. A system calls `openLocalBed`, then `bringUp` on the result.
 */

import { join } from "node:path";
import { makeFolder } from "../../record/make-folder.ts";
import { spawnChild } from "../process/child.ts";
import { poll } from "../process/deadline.ts";
import { isPaused, standStill } from "../process/stand-still.ts";
import type { Supervisor } from "../process/supervisor.ts";
import { findProxy, type ProxySource } from "../proxy/find-proxy.ts";
import { spawnProxy } from "../proxy/proxy-server.ts";
import { type ClusterNumber, reserveProxiedNumber } from "./cluster-number.ts";
import type { ProbeTarget } from "./link-probe.ts";
import { type BedSetup, type Launcher, RealBed } from "./real-bed.ts";
import { requireLinux, requirePosix } from "./requirements.ts";

export interface LocalSetup extends BedSetup {
  /** Changes how nodes are started and signalled. */
  readonly supervise?: (base: Supervisor) => Supervisor;
  /** The bytes that probe a link. Default: a WebSocket upgrade. */
  readonly ping?: ProbeTarget["ping"];
  /** May be filled in later, once the listeners run. */
  readonly greetings?: ProbeTarget["greetings"];
  /** The folder to remove if the harness is killed. Default: the bed's private folder. */
  readonly trash?: string;
  /** Nodes start only once their links exist. Default: at once, and they redial. */
  readonly waitsForLinks?: boolean;
}

/**
 * Finds the proxy and reserves the addresses. Nothing runs until `bringUp`.
 * @throws HarnessError (docs/guides/troubleshooting.md), or the signal's reason
 */
export async function openLocalBed(setup: LocalSetup): Promise<RealBed> {
  const { runDir, env, signal, ping, greetings, onProgress = () => undefined } = setup;
  const { dataDir = join(runDir, "disks"), supervise = (base) => base } = setup;
  requirePosix();
  if (setup.members.routes.some(({ loopOwners }) => loopOwners !== undefined))
    await requireLinux("a native guest", "Use --guest sqlite, or a Linux VM.");
  const source = await findProxy({ env, onProgress, signal, cacheDir: setup.cacheDir });
  makeFolder(runDir);
  const number = await reserveProxiedNumber(source, setup.members, setup.port, setup.number);
  const links = number.plan.links.map((link) =>
    (ping ?? greetings) === undefined
      ? link
      : { ...link, listen: { ...link.listen, ping, greetings } },
  );
  return new RealBed(
    {
      plan: { ...number.plan, links },
      supervisor: supervise(localSupervisor(number, env)),
      dataDirOf: () => dataDir,
      logFileOf: (node) => join(runDir, `${node}.log`),
      bringUp: (bed, launcher) => bringUp(bed, launcher, source, setup),
    },
    setup,
  );
}

async function bringUp(
  bed: RealBed,
  launcher: Launcher,
  source: ProxySource,
  setup: LocalSetup,
): Promise<void> {
  // The proxy starts first: its watcher process deletes the secret if the harness is killed.
  const starting = [startLinks(bed, source, setup)];
  try {
    if (setup.waitsForLinks === true) await Promise.all(starting);
    await launcher.prepare?.();
    starting.push(...[...bed.plan.control.keys()].map((name) => launcher.start(name)));
    await Promise.all(starting);
  } catch (error: unknown) {
    // The bed must adopt the processes that are still starting, so that its teardown ends them.
    void bed.teardown();
    await Promise.allSettled(starting);
    throw error;
  }
}

async function startLinks(bed: RealBed, source: ProxySource, setup: LocalSetup): Promise<void> {
  const proxy = await spawnProxy(source, {
    api: bed.plan.proxyApi,
    logFile: join(setup.runDir, "toxiproxy.log"),
    trash: setup.trash ?? bed.real.privateDir,
    env: setup.env,
  });
  bed.useProxy(proxy);
  bed.proxy = await proxy.ready();
  await proxy.links.create(bed.links.planned());
}

const RELEASE_MS = 3_000;
const POLL_MS = 10;

/** Runs the processes of a cluster as children of the harness. */
function localSupervisor(number: ClusterNumber, env: LocalSetup["env"]): Supervisor {
  return {
    bed: "local",
    spawn: (launch) => spawnChild({ ...launch, env: { ...launch.env, ...env }, stdout: "pipe" }),
    pause: (child, onBegin) => standStill(child, { env, onBegin }),
    isPaused,
    async release() {
      // The kernel ends the processes of a native guest (a program such as PostgreSQL that a host
      // runs) just after that host.
      await poll(async () => (await number.listening()).length === 0, RELEASE_MS, POLL_MS);
      const left = await number.listening();
      await number.release();
      return left.map((endpoint) => `port ${endpoint}`);
    },
  };
}
