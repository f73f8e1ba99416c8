/**
 * Starts Faultline's own hosts, services and switches, on this machine or in containers. The
 * mirrored pair and the shared-storage pool describe their nodes in a `Deployment` and call
 * `startNodes`. It opens the test bed, which provides the processes' environment and a network that
 * faults can break.
 */

import { availableParallelism } from "node:os";
import type { Members } from "../../bed/local/address-plan.ts";
import type { BedSetup } from "../../bed/local/real-bed.ts";
import { startTimeoutIn } from "../../bed/process/start-timeout.ts";
import { REAL_BEDS, type RealBedName } from "../../bed/registry.ts";
import { isCheckpointed, wasmOf } from "../../guests/registry.ts";
import { usesContainers } from "../../record/beds.ts";
import type { EventName } from "../../record/types.ts";
import type { StartContext } from "../../rig/definition.ts";
import type { ClusterSpec } from "../../rig/rig.ts";
import { builtFile } from "../../support/package-paths.ts";
import { type Commands, Nodes } from "./nodes.ts";
import { type NodeFiles, writeRunFiles } from "./run-files.ts";

/** The nodes of a system, and the files that they are started with. */
export interface Deployment extends NodeFiles {
  readonly members: Members;
  /** A periodic event. A live cluster logs only the last of consecutive ones. */
  readonly periodic?: EventName;
}

export interface RealOptions
  extends Omit<BedSetup, "members" | "geography">,
    Pick<StartContext, "startApplication" | "loadOfGuest"> {
  /** Name of the scenario, for the history's header. */
  readonly scenario: string;
  /** Programs in place of the built ones. */
  readonly commands?: Partial<Commands>;
  /** The guest's `.wasm`. Default: the built one, or none for a custom host program. */
  readonly guest?: string;
  /** Deadline from spawn to the ready line. Default 5,000, and more for a large volume. */
  readonly readyMs?: number;
}

/**
 * A small young generation saves a fifth of a host's memory, which a killed process must free
 * before its sockets close.
 */
const SMALL_HEAP = "--max-semi-space-size=2";
/** Four processes compile at once. With Node's four threads each, they starve a small machine. */
const FEW_THREADS = `--v8-pool-size=${Math.min(4, Math.ceil(availableParallelism() / 4))}`;

const READY_MS = 5_000;
/** The start timeout for containers, and for `faultline up`, whose machine may be busy. */
const READY_PATIENT_MS = 30_000;
/** A host killed during a resync rewrites its whole copy at startup. Allows for a slow disk. */
const READY_MS_A_BLOCK = 0.25;
/** About four minutes, in which a slow disk verifies and rewrites the largest volume. */
const READY_BLOCKS_MAX = 1_000_000;

/**
 * Resolves when all nodes are ready and attached. On failure it stops everything it started.
 * @throws HarnessError (docs/guides/troubleshooting.md), or the signal's reason
 */
export async function startNodes(
  bedName: RealBedName,
  spec: ClusterSpec,
  deployment: Deployment,
  options: RealOptions,
): Promise<Nodes> {
  const { members, periodic } = deployment;
  const { isKept = false, onProgress } = options;
  const commands = commandsOf(options.commands ?? {});
  const guest = options.guest ?? (options.commands?.host === undefined ? wasmOf(spec) : "");
  const chosenMs = startTimeoutIn(options.env);
  // Node parses these certificates as it starts, which triples that time. Our nodes use no TLS.
  const unused = options.commands === undefined ? { NODE_EXTRA_CA_CERTS: undefined } : {};
  const env = { ...options.env, ...unused };
  const bed = await REAL_BEDS[bedName]({ ...options, env, members, geography: spec });
  const isInContainers = usesContainers(bedName);
  const blocks = Math.min(spec.volumeBlocks, READY_BLOCKS_MAX) * (spec.vms?.length ?? 1);
  const baseMs = isInContainers || isKept ? READY_PATIENT_MS : READY_MS;
  const usualMs = baseMs + READY_MS_A_BLOCK * blocks;
  const { readyMs = chosenMs ?? usualMs } = options;
  const writeFiles = () => writeRunFiles(bed, deployment, { spec, guest, env: options.env });
  const nodes = new Nodes(bed, { commands, writeFiles, readyMs, isKept, periodic });
  const cluster = `cluster ${bed.plan.number}`;
  if (!isInContainers) onProgress?.(`${cluster}: starting`);
  else if (isCheckpointed(spec)) onProgress?.("starting the hosts");
  await bed.bringUp(nodes);
  if (isKept && !isInContainers) bed.processes.stoppedGently = deployment.diskOwners;
  await bed.links.calibrate().catch(async (error: unknown) => {
    await bed.teardown();
    throw error;
  });
  onProgress?.(
    isInContainers
      ? `containers are up, linked through ${bed.proxy}`
      : `${cluster}: up in ${(bed.now() / 1_000_000).toFixed(2)} s through ${bed.proxy}`,
  );
  return nodes;
}

function commandsOf(given: Partial<Commands>): Commands {
  // Both are documented options of Node, and are passed only if this exact version has them.
  const options = [SMALL_HEAP, FEW_THREADS].filter((it) =>
    process.allowedNodeEnvironmentFlags.has(it),
  );
  const node = [process.execPath, ...options];
  const own = (path: string): readonly string[] => [...node, builtFile(path)];
  return {
    host: given.host ?? own("bin/host.js"),
    quorum: given.quorum ?? own("bin/host.js"),
    switch: given.switch ?? own("bin/host.js"),
    workload: given.workload ?? own("bin/workload.js"),
  };
}
