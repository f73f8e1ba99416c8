/**
 * Starts an adapter's cluster on loopback addresses and in a temporary folder.
 *
 * An adapter is a module that describes a third-party system, such as etcd. The result is a `Rig`:
 * the running system with its clients, into which faults are injected.
 */

import { mkdtempSync, realpathSync, rmSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openLocalBed } from "../../bed/local/open.ts";
import { requireLinux } from "../../bed/local/requirements.ts";
import type { Supervisor } from "../../bed/process/supervisor.ts";
import type { StartContext } from "../../rig/definition.ts";
import type { Rig, SystemSpec } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import type { Adapter } from "./adapter.ts";
import { AdapterSystem } from "./adapter-rig.ts";
import { Clocks, choosePreload } from "./clocks.ts";
import { chooseStorage } from "./devices/choice.ts";
import { Devices } from "./devices/devices.ts";
import { membersOfAdapter } from "./members.ts";
import { standInForPorts } from "./mute-ports.ts";
import { adapterError } from "./nodes.ts";
import { treeSupervisor } from "./process-tree.ts";
import { installedVersion, requireEnterable } from "./programs.ts";
import { pingSeveral, tryPing } from "./round-trips.ts";

const TMPFS_MAGIC = 0x0102_1994;

/** Returns once the cluster is redundant. If it throws, it leaves nothing running. */
export async function startAdapter(
  adapter: Adapter,
  spec: SystemSpec,
  context: StartContext,
): Promise<Rig> {
  const { name, ping } = adapter;
  await requireLinux(name, "Use a Linux VM, or run it in Docker with --system <compose file>.");
  if ((context.hostCommand ?? context.dataDir ?? context.port) !== undefined) {
    const message = `${name} does not support --host-command, --data or --port`;
    throw new HarnessError("BAD_SCENARIO", message, { hint: "Leave them out." });
  }
  const version = await installedVersion(adapter, context.env);
  await requireEnterable(adapter, realpathSync(tmpdir()));
  const storage = chooseStorage(spec, context);
  const isUnprivileged = adapter.unprivileged === true;
  const preload = await choosePreload(adapter, spec, context);
  const tornWrites = spec.options?.["tornWrites"];
  const devices = new Devices({
    storage,
    isUnprivileged,
    tearSeed: tornWrites === "off" ? null : spec.seed,
    keepsNames: tornWrites === "data",
    path: context.env["PATH"],
  });
  const dataDir = mkdtempSync(join(tmpdir(), `faultline-${name}-`));
  const clocks = new Clocks(preload, dataDir);
  const greetings = new Map<number, string | null>();
  let system: AdapterSystem | undefined;
  const bed = await openLocalBed({
    ...context,
    members: membersOfAdapter(adapter, spec),
    geography: spec,
    ping,
    greetings,
    supervise(base) {
      const closing = beforeRelease(base, async () => system?.closeDriver());
      return clocks.supervise(devices.supervise(treeSupervisor(closing)));
    },
    trash: dataDir,
    waitsForLinks: true,
  }).catch((error: unknown) => {
    rmSync(dataDir, { recursive: true });
    throw error;
  });
  try {
    const settings = { ...context, adapter, spec, version, dataDir, devices, clocks };
    system = new AdapterSystem(bed, settings);
    const isOnTmpfs = statfsSync(dataDir).type === TMPFS_MAGIC;
    const isSingle = bed.plan.control.size === 1;
    const facts = { name, version: version ?? null, isOnTmpfs, isSingle };
    bed.report("system", { ...facts, ...devices.facts });
    context.onProgress?.(`cluster ${bed.plan.number}: starting ${name} in ${dataDir}`);
    await bed.bringUp(system);
    await system.untilRedundant(context.signal);
    await standInForPorts(bed, await tryPing(adapter, bed.plan, greetings));
    bed.links.pinger = pingSeveral;
    await bed.links.calibrate();
    await system.placeLeader();
    devices.settleNames();
    return system.toRig();
  } catch (error: unknown) {
    await (system ?? bed).teardown();
    throw adapterError(adapter, error);
  }
}

/** A release reports the ports that are still open, and an adapter's `close` may own some. */
function beforeRelease(base: Supervisor, close: () => Promise<void>): Supervisor {
  return { ...base, release: () => close().then(() => base.release()) };
}
