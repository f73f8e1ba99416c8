/**
 * Starts a stack, the services of a compose file, or takes over the one that the last run has left
 * running. definition.ts calls `startStack`.
 */
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { ContainerBed } from "../../bed/containers/bed.ts";
import { bringUp } from "../../bed/containers/bring-up.ts";
import { CLIENT_NODES, type Stack } from "../../docker/file/stack.ts";
import { makeFolder } from "../../record/make-folder.ts";
import type { Address } from "../../rig/connection.ts";
import type { StartContext } from "../../rig/definition.ts";
import type { Rig, SystemSpec } from "../../rig/rig.ts";
import { PROTOCOLS } from "../../servers/protocols/registry.ts";
import { HarnessError } from "../../support/errors.ts";
import { untilJobsEnd } from "./jobs.ts";
import { optionsOf } from "./setup/options.ts";
import { topologyOf, validateRun } from "./setup/topology.ts";
import { PARKED, StackSystem } from "./system.ts";
import { requireVolumeDisks } from "./volumes/choice.ts";

/**
 * Starts a throwaway copy of a stack. Returns once the stack is healthy. If it throws, it leaves
 * nothing behind.
 */
export async function startStack(
  stack: Stack,
  spec: SystemSpec,
  context: StartContext,
): Promise<Rig> {
  const { env, runDir, signal, onProgress = () => undefined } = context;
  if ((context.hostCommand ?? context.dataDir ?? context.port) !== undefined) {
    const message = "a compose file does not support --host-command, --data or --port";
    throw new HarnessError("BAD_SCENARIO", message, { hint: "Leave them out." });
  }
  requireVolumeDisks(context);
  validateRun(stack, spec, { targets: [] });
  await PROTOCOLS.get(optionsOf(spec).client?.scheme ?? "")?.load?.();
  const control = await freeAddress();
  makeFolder(runDir);
  signal?.throwIfAborted();
  const topology = topologyOf(stack, spec);
  const clients = Object.values(CLIENT_NODES).filter((name) => topology.sites?.[name]);
  const { startMs, copyMB } = optionsOf(spec);
  const nodes = { deployment: stack, topology, geography: spec, clients };
  const parked = PARKED.get(context.spare?.parked ?? {});
  const bed = new ContainerBed({ ...nodes, startMs, copyMB, runDir, env, control }, parked);
  if (context.spare !== undefined) context.spare.parked = null;
  const startCopy = (own: StartContext): Promise<Rig> => startStack(stack, spec, own);
  const system = new StackSystem(bed, { stack, spec, context, startCopy });
  const { volumes } = system;
  // The teardown ends the Docker commands, and the broken bed ends the waits.
  const interrupt = (): void => {
    bed.breakBy(signal?.reason);
    void system.teardown();
  };
  signal?.addEventListener("abort", interrupt);
  try {
    if (parked === undefined) {
      const deadline = await bringUp(bed, onProgress, (rewriting) => volumes.provide(rewriting));
      if (context.isKept === true) bed.containers.followLogs(runDir);
      await system.untilReady(deadline + (await untilJobsEnd(bed, stack, onProgress)));
    } else {
      parked.throwIfBroken();
      await bed.links.applyDistances();
      await system.untilReady(bed.now() + 1_000 * startMs);
    }
    volumes.requireOwnVolumes();
    await volumes.sync();
    await bed.links.calibrate();
    if (bed.idle === null && context.isKept !== true) await bed.measureIdle();
    bed.throwIfBroken();
    return system.toRig(spec.seed);
  } catch (error: unknown) {
    for (const name of await system.teardown()) onProgress(`could not remove ${name}`);
    bed.throwIfBroken();
    throw error;
  } finally {
    signal?.removeEventListener("abort", interrupt);
  }
}

/** For the control server of a live cluster. */
async function freeAddress(): Promise<Address> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { address, port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return { address, port };
}
