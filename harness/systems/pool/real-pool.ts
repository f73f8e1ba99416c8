/** A pool of real processes, on this machine or in containers. */
import { join } from "node:path";
import { STORAGE } from "../../../node/core/pool/contract.ts";
import type { PoolFile, PoolLink } from "../../../node/ports/process-file.ts";
import { requireContainers } from "../../bed/compose/layout.ts";
import { LocalBed } from "../../bed/local/local-bed.ts";
import type { PoolStatus } from "../../cluster/control.ts";
import type { StartContext } from "../../rig/definition.ts";
import type { ClusterSpec } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import { forkRandom } from "../../workload/forked-random.ts";
import { startComposeRun } from "../pair/real/start-compose.ts";
import { type Deployment, startLocalRun } from "../pair/real/start-local.ts";
import {
  diskFileOf,
  type FileBase,
  type RunFilesOptions,
  writeRunFiles,
} from "../vm/real/run-files.ts";
import { optionsOf, PAGES_PER_MIB, poolConfigOf, poolMembersOf } from "./options.ts";
import { PoolView } from "./pool-view.ts";

export class RealPool extends LocalBed {
  readonly #view = new PoolView(this);

  isRedundant(): boolean {
    return this.#view.isWhole();
  }

  poolStatus(): PoolStatus {
    const { tolerate: required, hostMemoryMiB } = optionsOf(this.run.spec);
    const vms = poolConfigOf(this.run.spec).vms.map(({ vm, priority, memoryPages }) => {
      return { vm, priority, memoryMiB: memoryPages / PAGES_PER_MIB };
    });
    return { tolerates: this.#view.tolerates(), required, hostMemoryMiB, vms };
  }
}

export async function startLocalPool(spec: ClusterSpec, context: StartContext): Promise<RealPool> {
  if (context.hostCommand !== undefined) {
    const hint = "Leave --host-command out.";
    throw new HarnessError("BAD_SCENARIO", "only a pair's host program can be replaced", { hint });
  }
  return new RealPool(await startLocalRun(spec, { ...context, deployment: deploymentOf(spec) }));
}

export async function startComposePool(
  spec: ClusterSpec,
  context: StartContext,
): Promise<RealPool> {
  const deployment = deploymentOf(spec);
  requireContainers(deployment.members.hosts);
  return new RealPool(await startComposeRun(spec, { ...context, deployment }));
}

function deploymentOf(spec: ClusterSpec): Deployment {
  return {
    members: poolMembersOf(spec),
    writeFiles: (options) =>
      writeRunFiles({
        ...options,
        diskOwners: [STORAGE],
        fileOf: (name, base) => poolFile(name, base, options),
      }),
  };
}

function poolFile(
  name: string,
  base: FileBase,
  { spec, plan, guest, dataDirOf }: RunFilesOptions,
): PoolFile {
  const first = join(dataDirOf(STORAGE), `${STORAGE}.disk`);
  return {
    ...base,
    role: "pool",
    name,
    pool: poolConfigOf(spec),
    guest,
    disks: name === STORAGE ? plan.vms.map((vm) => ({ vm, file: diskFileOf(first, vm) })) : [],
    destageSeed: forkRandom(spec.seed, "destage").below(2 ** 30),
    links: plan.links.flatMap(({ dialler, listener, channel, listen, upstream }): PoolLink[] => {
      if (dialler === name) return [{ peer: listener, channel, dial: listen, listen: null }];
      return listener === name ? [{ peer: dialler, channel, dial: null, listen: upstream }] : [];
    }),
  };
}
