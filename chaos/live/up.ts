/** Starts a live cluster and tears it down afterwards. */

import { randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { checkName, clusterFolder, refuseTaken } from "../../harness/cluster/cluster-file.ts";
import { HEALTH_FILE } from "../../harness/compose/layout.ts";
import { startCompose } from "../../harness/compose/start-compose.ts";
import { requireLinux, startLocal } from "../../harness/local/start-local.ts";
import { lockDataFolder } from "../../harness/local/stored-data.ts";
import { copyEvents } from "../../harness/record/event-copy.ts";
import { ROUTE_FACTOR } from "../../harness/record/fibre.ts";
import { createRunFolder, RUN_FILES } from "../../harness/record/run-folder.ts";
import { openEvents } from "../../harness/record/writer.ts";
import type { ClusterSpec, Rig } from "../../harness/rig/rig.ts";
import type { SiteOptions } from "../plan/sites.ts";
import type { Protection } from "../plan/steps.ts";
import { parseClusterSpec } from "../plan/topology.ts";
import { describeHosts, isServed } from "../timeline/converge.ts";
import { redundantWithinMs } from "../timeline/spans.ts";
import { ClusterService } from "./service.ts";
import { type VmFlags, vmFieldsOf } from "./vm-flags.ts";

export interface UpOptions extends VmFlags, SiteOptions {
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

export interface UpEnvironment {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
  readonly onProgress: (message: string) => void;
  readonly onError: (message: string) => void;
}

type Use = (service: ClusterService) => Promise<void>;

const BLOCKED_HINT =
  "A blocked host waits for the current copy: start its peer, or see force-boot --help.";
const HEALTH_POLL_MS = 100;
const SEEDS = 1_000_000;

/**
 * Runs a cluster for the duration of `use`, which is skipped if the start is interrupted.
 *
 * @throws HarnessError CLUSTER_EXISTS or BAD_SCENARIO before anything is started
 */
export async function withCluster(
  options: UpOptions,
  host: UpEnvironment,
  use: Use,
): Promise<void> {
  if (options.data === undefined) return runCluster(options, host, use);
  requireLinux();
  const unlock = await lockDataFolder(resolve(host.cwd, options.data));
  return runCluster(options, host, use).finally(unlock);
}

async function runCluster(options: UpOptions, host: UpEnvironment, use: Use): Promise<void> {
  const { name, controller, data, port } = options;
  const { cwd, env, signal, onProgress, onError } = host;
  const root = resolve(cwd, options.out);
  const folder = clusterFolder(root);
  checkName(name);
  refuseTaken(folder, name);
  // A restarted controller must write the same process files, or the hosts would restart too.
  const seed = controller ? 1 : randomInt(SEEDS);
  const spec = parseClusterSpec(
    { ...options, ...vmFieldsOf(options) },
    { seed, level: options.level },
  );
  const scenario = `up/${name}`;
  const { path: runDir } = createRunFolder({ root, startedAt: new Date(), scenario, seed });
  const bed = { runDir, scenario, env, signal, isKept: true, onProgress };
  const dataDir = data === undefined ? undefined : resolve(cwd, data);
  const starting = controller
    ? startCompose(spec, bed)
    : startLocal(spec, { ...bed, dataDir, port });
  const rig = await unlessInterrupted(starting, signal);
  if (rig === null) return;
  const writer = openEvents(join(runDir, RUN_FILES.events));
  const copied = copyEvents(writer);
  copied.follow(() => rig.events());
  try {
    const isUp = await rig.waitFor(
      () => signal.aborted || rig.isRedundant() || isDegraded(rig),
      rig.now() + 1_000 * redundantWithinMs(spec),
    );
    if (!isUp) onProgress(`not redundant: ${describeHosts(rig)}. ${BLOCKED_HINT}`);
    if (signal.aborted) return;
    const service = await ClusterService.open(rig, {
      name,
      folder,
      level: spec.level,
      routeFactor: Number(options.routeFactor ?? ROUTE_FACTOR.default),
      onError,
    });
    if (controller) reportHealthOnceServed(rig);
    await use(service).finally(() => service.close());
  } finally {
    const left = await rig.teardown();
    copied.close();
    writer.close();
    if (left.length > 0) onError(`could not stop: ${left.join("; ")}`);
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

/** Returns null if the work failed because it was interrupted. */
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
