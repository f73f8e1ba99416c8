import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { HarnessError } from "../errors.ts";
import { builtFile } from "../package-paths.ts";
import { findProxy, type ProxySource } from "../proxy/find-proxy.ts";
import type { ProxyLink } from "../proxy/proxy-links.ts";
import { spawnProxy } from "../proxy/proxy-server.ts";
import type { ClusterSpec } from "../rig/rig.ts";
import { distanceOf } from "../rig/sites.ts";
import { type Members, membersOf } from "./address-plan.ts";
import { proxyNameOf } from "./link-names.ts";
import { LocalRig } from "./local-rig.ts";
import { type Commands, LocalRun } from "./local-run.ts";
import { localSupervisor } from "./local-supervisor.ts";
import { reserveProxiedNumber } from "./proxied-number.ts";
import { startRunClock } from "./run-clock.ts";
import { writeRunFiles } from "./run-files.ts";
import { startProcess } from "./start-process.ts";

/** The processes of a system, and the files that they are started with. */
export interface Deployment {
  readonly members: Members;
  readonly writeFiles: typeof writeRunFiles;
}

export function deploymentOf(spec: ClusterSpec, { deployment }: LocalOptions): Deployment {
  return deployment ?? { members: membersOf(spec), writeFiles: writeRunFiles };
}

export interface LocalOptions {
  /** Default: the pair. */
  readonly deployment?: Deployment;
  /** Folder of the run's record; made if missing. One run, one folder. */
  readonly runDir: string;
  /** Name of the scenario, for the history's header. */
  readonly scenario: string;
  /** Environment of the harness: tells where Toxiproxy is, and is handed to the processes. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Where Toxiproxy is cached. Default: `$XDG_CACHE_HOME/faultline`, else `~/.cache/faultline`. */
  readonly cacheDir?: string;
  /** Programs in place of the built ones; each is started with `--file <path>` appended. */
  readonly commands?: Partial<Commands>;
  /** Path of the guest's `.wasm`, for hosts in place of the built ones. Default: the built one, and none for such hosts. */
  readonly guest?: string;
  /** From a process's spawn to its ready line. Unit: milliseconds. Default 5000, 25 × a start on an idle machine, and more for a large volume. */
  readonly readyMs?: number;
  /** It may be kept for days, and nobody judges it: what switches count 50 times a second is not kept. Default: false. */
  readonly isKept?: boolean;
  /** Folder of the disks and quorum stores, which are reused. Default: `disks` in `runDir`. */
  readonly dataDir?: string | undefined;
  /** Clients connect to this port of 127.0.0.1; those of site b to the next one. */
  readonly port?: number | undefined;
  /** The cluster number to try first. Default: a random one. */
  readonly number?: number | undefined;
  /** One line for people, without its end. Default: dropped. */
  readonly onProgress?: (line: string) => void;
  /** Ends a search for the proxy, which may build one. What is started after it is started whole. */
  readonly signal?: AbortSignal | undefined;
}

const READY_MS = 5_000;
/** A host that was killed amid a resync writes all of its copy once more: three times what that takes on a slow disk. */
const READY_MS_A_BLOCK = 0.25;
export const GUEST = "node/guests/kv.wasm";

/**
 * Brings up a pair of hosts with its quorum service, switch and proxies, and returns when every process is ready and attached; the pair
 * itself may not be duplex yet. When it throws, everything it started is ended.
 *
 * @throws HarnessError PROXY_NOT_FOUND, NOT_BUILT, NO_CLUSTER_NUMBER, PORT_TAKEN, RUN_FOLDER before anything is
 *   started, or the signal's reason; PROXY_FAILED at any time; PROCESS_NOT_READY, PROCESS_EXITED, CONTROL_LOST after
 */
export async function startLocal(spec: ClusterSpec, options: LocalOptions): Promise<LocalRig> {
  return new LocalRig(await startLocalRun(spec, options));
}

/** As `startLocal`, for any deployment. */
export async function startLocalRun(spec: ClusterSpec, options: LocalOptions): Promise<LocalRun> {
  const { runDir, scenario, env, signal, onProgress = () => undefined } = options;
  requireLinux();
  const source = await findProxy({
    env,
    onProgress,
    signal,
    ...(options.cacheDir === undefined ? {} : { cacheDir: options.cacheDir }),
  });
  const commandOf = commandsOf(options.commands ?? {});
  const guest = options.guest ?? (options.commands?.host === undefined ? builtFile(GUEST) : "");
  const { members, writeFiles } = deploymentOf(spec, options);
  makeFolder(runDir);
  const clock = startRunClock();
  const number = await reserveProxiedNumber(source, members, options.port, options.number);
  const { readyMs = READY_MS + READY_MS_A_BLOCK * spec.volumeBlocks, isKept = false } = options;
  const common = { spec, runDir, scenario, env, clock, plan: number.plan, commandOf };
  const run = new LocalRun({
    ...common,
    supervisor: localSupervisor(number, env),
    readyMs,
    isKept,
  });
  onProgress(`cluster ${number.plan.number}: starting`);
  try {
    const { dataDir = join(runDir, "disks") } = options;
    await bringUp(run, { source, dataDir, guest, members, writeFiles, onProgress });
    return run;
  } catch (error: unknown) {
    await run.teardown();
    throw error;
  }
}

/** @throws HarnessError NO_CLUSTER_NUMBER */
export function requireLinux(platform: string = process.platform): void {
  if (platform === "linux") return;
  throw new HarnessError("NO_CLUSTER_NUMBER", `bed local needs Linux, and this is ${platform}`, {
    hint: "Use --bed compose (Docker) or --bed sim. In place of `up`, run docker compose up.",
  });
}

interface BringUp extends Deployment {
  readonly dataDir: string;
  readonly source: ProxySource;
  readonly guest: string;
  readonly onProgress: (line: string) => void;
}

/** Proxy and processes start side by side: a process takes longer to load than the proxy to answer, and dials again until it does. */
async function bringUp(run: LocalRun, options: BringUp): Promise<void> {
  const { source, guest, members, onProgress } = options;
  const { spec, plan, privateDir, runDir } = run;
  // First the proxy: its guard removes the secret when the harness is killed, so it must be there before the secret is.
  const all = [startLinks(run, source)];
  try {
    run.useFiles(
      options.writeFiles({
        spec,
        members,
        plan,
        privateDir,
        runDir,
        guest,
        dataDirOf: () => options.dataDir,
      }),
    );
    all.push(...[...plan.control.keys()].map((name) => startProcess(run, name)));
    await Promise.all(all);
  } catch (error: unknown) {
    // Whatever is still on its way must belong to the run before it is ended.
    void run.teardown();
    await Promise.allSettled(all);
    throw error;
  }
  const seconds = (run.clock.now() / 1_000_000).toFixed(2);
  onProgress(`cluster ${plan.number}: up in ${seconds} s through ${run.proxyName}`);
}

async function startLinks(run: LocalRun, source: ProxySource): Promise<void> {
  const proxy = await spawnProxy(source, {
    api: run.plan.proxyApi,
    logFile: join(run.runDir, "toxiproxy.log"),
    trash: run.privateDir,
    env: run.env,
  });
  run.useProxy(proxy);
  run.proxyName = await proxy.ready();
  await proxy.links.create(proxyLinksOf(run));
}

export function proxyLinksOf(run: LocalRun): readonly ProxyLink[] {
  return run.plan.links.map((plan) => {
    const delayMs = distanceOf(plan, run.plan.topology, run.spec);
    return { name: proxyNameOf(plan), listen: plan.listen, upstream: plan.upstream, delayMs };
  });
}

/**
 * Of new objects V8 keeps 2 MiB, not 16: collections are shorter (99 % of a guest's answers came within 11 ms, not 20, in 17,000 each), and a killed process has less memory
 * to give back before its peer hears of it. All code is compiled at the start and kept: most of what a takeover runs has never run before in its process, and clients would
 * wait while it is compiled.
 */
const V8_FLAGS = ["--max-semi-space-size=2", "--no-lazy", "--no-flush-bytecode"] as const;

export function commandsOf(given: Partial<Commands>): (role: keyof Commands) => readonly string[] {
  const own = (path: string): readonly string[] => [process.execPath, ...V8_FLAGS, builtFile(path)];
  const find = (role: keyof Commands): readonly string[] =>
    given[role] ?? own(role === "workload" ? "bin/workload.js" : "bin/host.js");
  const found: Commands = {
    host: find("host"),
    quorum: find("quorum"),
    switch: find("switch"),
    workload: find("workload"),
  };
  return (role) => found[role];
}

function makeFolder(runDir: string): void {
  try {
    mkdirSync(runDir, { recursive: true });
  } catch (cause: unknown) {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new HarnessError("RUN_FOLDER", `cannot make ${runDir}: ${why}`, {
      hint: "Name a writable folder with --out.",
      cause,
    });
  }
}
