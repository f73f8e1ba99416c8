import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { type Members, membersOf } from "../../../bed/local/address-plan.ts";
import { proxyNameOf } from "../../../bed/local/link-names.ts";
import { type Commands, LocalRun } from "../../../bed/local/local-run.ts";
import { localSupervisor } from "../../../bed/local/local-supervisor.ts";
import { reserveProxiedNumber } from "../../../bed/local/proxied-number.ts";
import { startRunClock } from "../../../bed/local/run-clock.ts";
import { findProxy, type ProxySource } from "../../../bed/proxy/find-proxy.ts";
import type { ProxyLink } from "../../../bed/proxy/proxy-links.ts";
import { spawnProxy } from "../../../bed/proxy/proxy-server.ts";
import type { ClusterSpec } from "../../../rig/rig.ts";
import { distanceOf } from "../../../rig/sites.ts";
import { HarnessError, messageOf } from "../../../support/errors.ts";
import { builtFile } from "../../../support/package-paths.ts";
import { writeRunFiles } from "../../vm/real/run-files.ts";
import { startProcess } from "../../vm/real/start-process.ts";
import { guestOf } from "../guests/registry.ts";
import { LocalRig } from "./local-rig.ts";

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
  /** Locates Toxiproxy and is passed to the processes. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Where Toxiproxy is cached. Default: `$XDG_CACHE_HOME/faultline`, else `~/.cache/faultline`. */
  readonly cacheDir?: string;
  /** Programs in place of the built ones; each is started with `--file <path>` appended. */
  readonly commands?: Partial<Commands>;
  /** The guest's `.wasm`. Default: the built one, or none for a custom host program. */
  readonly guest?: string;
  /** Deadline from spawn to the ready line. Default 5,000, and more for a large volume. */
  readonly readyMs?: number;
  /** A live cluster may run for days, so it drops the switches' counters. Default false. */
  readonly isKept?: boolean;
  /** Folder of the disks and quorum stores, which are reused. Default: `disks` in `runDir`. */
  readonly dataDir?: string | undefined;
  /** Clients connect to this port of 127.0.0.1; those of site b to the next one. */
  readonly port?: number | undefined;
  /** The cluster number to try first. Default: a random one. */
  readonly number?: number | undefined;
  /** Receives progress lines, without the newline. */
  readonly onProgress?: (line: string) => void;
  /** Aborts finding or building the proxy. Later stages run to completion. */
  readonly signal?: AbortSignal | undefined;
}

const READY_MS = 5_000;
/** A host killed during a resync rewrites its whole copy at startup. Allows for a slow disk. */
const READY_MS_A_BLOCK = 0.25;

/**
 * Starts the processes and proxies, and resolves when all are ready and attached. The pair may not
 * be duplex yet. On failure it stops everything it started.
 * @throws HarnessError (docs/reference/errors.md), or the signal's reason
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
  const guest = options.guest ?? (options.commands?.host === undefined ? guestOf(spec).wasm() : "");
  const { members, writeFiles } = deploymentOf(spec, options);
  makeFolder(runDir);
  const clock = startRunClock();
  const number = await reserveProxiedNumber(source, members, options.port, options.number);
  const {
    readyMs = READY_MS + READY_MS_A_BLOCK * spec.volumeBlocks * (spec.vms?.length ?? 1),
    isKept = false,
  } = options;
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

/** Starts the proxy and the processes concurrently. A process redials until the proxy is up. */
async function bringUp(run: LocalRun, options: BringUp): Promise<void> {
  const { source, guest, members, onProgress } = options;
  const { spec, plan, privateDir, runDir } = run;
  // The proxy's guard removes the secret if the harness is killed, so it starts first.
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
    // Processes that are still starting must be adopted by the run, so that the teardown ends them.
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
 * A small young generation shortens collections, and a killed process has less memory to free
 * before its sockets close. Code is compiled eagerly and kept, so that a takeover does not wait for
 * the compiler.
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
    throw new HarnessError("RUN_FOLDER", `cannot make ${runDir}: ${messageOf(cause)}`, {
      hint: "Name a writable folder with --out.",
      cause,
    });
  }
}
