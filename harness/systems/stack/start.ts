/** Starts a throwaway copy of a stack. */
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { ContainerBed } from "../../bed/containers/bed.ts";
import { bringUp } from "../../bed/containers/bring-up.ts";
import { makeFolder } from "../../record/make-folder.ts";
import type { Address } from "../../rig/connection.ts";
import type { StartContext } from "../../rig/definition.ts";
import type { Rig, SystemSpec } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import { PROTOCOLS } from "../external/protocols/registry.ts";
import { CLIENT_NODES, type Stack } from "./file/stack.ts";
import { refuseDiskFaults } from "./setup/devices.ts";
import { optionsOf } from "./setup/options.ts";
import { topologyOf, validateRun } from "./setup/topology.ts";
import { StackSystem } from "./system.ts";

/** Returns once the stack is healthy. If it throws, it leaves nothing behind. */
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
  refuseDiskFaults(context);
  validateRun(stack, spec, { targets: [] });
  await PROTOCOLS.get(optionsOf(spec).client?.scheme ?? "")?.load?.();
  const control = await freeAddress();
  makeFolder(runDir);
  signal?.throwIfAborted();
  const topology = topologyOf(stack, spec);
  const clients = Object.values(CLIENT_NODES).filter((name) => topology.sites?.[name]);
  const { startMs, copyMB } = optionsOf(spec);
  const nodes = { deployment: stack, topology, geography: spec, clients };
  const bed = new ContainerBed({ ...nodes, startMs, copyMB, runDir, env, control });
  const system = new StackSystem(bed, stack, spec, context);
  // The teardown ends the Docker commands, and the broken bed ends the waits.
  const interrupt = (): void => {
    bed.breakBy(signal?.reason);
    void system.teardown();
  };
  signal?.addEventListener("abort", interrupt);
  try {
    await system.untilReady(await bringUp(bed, onProgress));
    await bed.links.calibrate();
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
