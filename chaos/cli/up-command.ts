/** Brings up a cluster, keeps it until it is told to end it, and takes requests of other commands meanwhile. */

import { randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { checkName, clusterFolder, refuseTaken } from "../../harness/cluster/cluster-file.ts";
import { shortPath } from "../../harness/command-line.ts";
import { HEALTH_FILE } from "../../harness/compose/layout.ts";
import { startCompose } from "../../harness/compose/start-compose.ts";
import { requireLinux, startLocal } from "../../harness/local/start-local.ts";
import { lockDataFolder } from "../../harness/local/stored-data.ts";
import { copyEvents } from "../../harness/record/event-copy.ts";
import { createRunFolder, RUN_FILES } from "../../harness/record/run-folder.ts";
import { openEvents } from "../../harness/record/writer.ts";
import type { ClusterSpec, Rig } from "../../harness/rig/rig.ts";
import type { SiteOptions } from "../plan/sites.ts";
import type { Protection } from "../plan/steps.ts";
import { parseClusterSpec } from "../plan/topology.ts";
import { describeViews, isRedundant, isServed } from "../timeline/converge.ts";
import { redundantWithinMs } from "../timeline/spans.ts";
import { renderCluster } from "./cluster-text.ts";
import { KeptCluster } from "./kept-cluster.ts";
import { progressTo } from "./progress.ts";
import { type Shell, STATUS } from "./shell.ts";

export interface UpOptions extends SiteOptions {
  readonly name: string;
  readonly level: Protection;
  readonly quorum: "one" | "two" | "none";
  readonly sites?: "one" | "two";
  readonly preferred: "a" | "b";
  /** Without a quorum service: only the preferred host goes on alone, or both do. */
  readonly peerLoss: "preferred" | "continue";
  /** At Level 3: what an output waits for, and what follows when the machines differ. */
  readonly release: ClusterSpec["release"];
  readonly mismatch: ClusterSpec["mismatch"];
  readonly data?: string;
  readonly port?: number;
  readonly controller: boolean;
  readonly out: string;
}

const BLOCKED_HINT =
  "A blocked host waits for the current copy: start its peer, or see force-boot --help.";
const HEALTH_POLL_MS = 100;
const SEEDS = 1_000_000;

/**
 * @returns the exit status: 0 after `down`, 130 after Ctrl-C
 * @throws HarnessError CLUSTER_EXISTS and BAD_SCENARIO before anything is started; what a bed throws
 */
export async function upCommand(options: UpOptions, shell: Shell): Promise<number> {
  if (options.data === undefined) return keepCluster(options, shell);
  requireLinux();
  const unlock = await lockDataFolder(resolve(shell.cwd, options.data));
  return keepCluster(options, shell).finally(unlock);
}

async function keepCluster(options: UpOptions, shell: Shell): Promise<number> {
  const { controller, data, port } = options;
  const root = resolve(shell.cwd, options.out);
  const folder = clusterFolder(root);
  checkName(options.name);
  refuseTaken(folder, options.name);
  // A restarted controller must write the same process files, or the hosts would restart too.
  const seed = controller ? 1 : randomInt(SEEDS);
  const spec = parseClusterSpec(options, { seed, level: options.level });
  const scenario = `up/${options.name}`;
  const { path: runDir } = createRunFolder({ root, startedAt: new Date(), scenario, seed });
  const progress = progressTo(shell, { isQuiet: false });
  const { env, signal } = shell;
  const bed = { runDir, scenario, env, signal, isKept: true, onProgress: progress };
  const dataDir = data === undefined ? undefined : resolve(shell.cwd, data);
  const starting = controller
    ? startCompose(spec, bed)
    : startLocal(spec, { ...bed, dataDir, port });
  const rig = await unlessInterrupted(starting, signal);
  if (rig === null) return STATUS.interrupted;
  const writer = openEvents(join(runDir, RUN_FILES.events));
  const copied = copyEvents(writer);
  copied.follow(() => rig.events());
  const kept = new KeptCluster(rig, {
    name: options.name,
    folder,
    runDir,
    level: spec.level,
    shell,
  });
  try {
    const isUp = await rig.waitFor(
      () => shell.signal.aborted || isRedundant(rig.hosts(), spec) || isDegraded(rig),
      rig.now() + 1_000 * redundantWithinMs(spec),
    );
    if (!isUp) progress(`not redundant: ${describeViews(rig.hosts())}. ${BLOCKED_HINT}`);
    if (shell.signal.aborted) return STATUS.interrupted;
    await kept.open();
    const place = { runDir: shortPath(runDir, shell.cwd), out: options.out, data };
    if (controller) reportHealthOnceServed(rig);
    else shell.out(renderCluster(kept.status(), place, shell.outScreen));
    return await kept.keep();
  } finally {
    kept.leave();
    const left = await rig.teardown();
    copied.close();
    writer.close();
    if (left.length > 0) shell.err(`could not stop: ${left.join("; ")}\n`);
  }
}

/** Serving with a container down: waiting for redundancy would be in vain. */
function isDegraded(rig: Rig): boolean {
  return isServed(rig) && rig.hosts().some(({ alive }) => !alive);
}

function reportHealthOnceServed(rig: Rig): void {
  if (isServed(rig)) writeFileSync(HEALTH_FILE, "");
  else setTimeout(reportHealthOnceServed, HEALTH_POLL_MS, rig).unref();
}

/** Null: it failed after Ctrl-C, which is why. */
async function unlessInterrupted<Value>(
  work: Promise<Value>,
  signal: AbortSignal,
): Promise<Value | null> {
  try {
    return await work;
  } catch (error: unknown) {
    if (signal.aborted) return null;
    throw error;
  }
}
