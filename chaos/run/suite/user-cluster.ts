/**
 * The part of a `Cluster` that is the same in every bed and lives in the user's process: its end by
 * `await using` or with the process, and the probe for a suite that brings its own client.
 */
import { isSimulated } from "../../../harness/record/beds.ts";
import { Background } from "./background.ts";
import type { Cluster, ClusterDriver } from "./contract.ts";

type Scope = Pick<Background, "run" | "end">;

/** A simulated cluster has no handle that keeps a process alive. */
const FOREGROUND: Scope = { run: (act) => act(), end: () => undefined };

const unclosed = new Set<Cluster>();

function closeForgotten(): void {
  for (const cluster of unclosed) {
    const message = `a cluster was left open; use "await using" or close(): ${cluster.folder}`;
    process.emitWarning(message, { code: "FAULTLINE_UNCLOSED_CLUSTER" });
    void cluster.close();
  }
}

export async function userCluster(
  bed: string | undefined,
  open: () => Promise<ClusterDriver>,
): Promise<Cluster> {
  const scope = isSimulated(bed) ? FOREGROUND : new Background();
  try {
    const cluster = clusterOver(await scope.run(open), scope);
    if (unclosed.size === 0) process.on("beforeExit", closeForgotten);
    unclosed.add(cluster);
    return cluster;
  } catch (error: unknown) {
    scope.end();
    throw error;
  }
}

function clusterOver({ ensureProbe, ...driver }: ClusterDriver, scope: Scope): Cluster {
  // Other suites may inject a fault into an idle cluster, and start their load after it.
  let hasOwnClient = false;
  const measured = <Result>(act: () => Promise<Result>): Promise<Result> =>
    scope.run(async () => {
      if (hasOwnClient && driver.clients.length > 0) await ensureProbe();
      return act();
    });
  const close = (): Promise<void> => {
    unclosed.delete(cluster);
    if (unclosed.size === 0) process.off("beforeExit", closeForgotten);
    return scope.run(() => driver.close()).finally(() => scope.end());
  };
  const cluster: Cluster = {
    ...driver,
    get clients() {
      hasOwnClient = true;
      return driver.clients;
    },
    vms: () =>
      driver.vms().map((vm) => ({
        ...vm,
        get clients() {
          hasOwnClient = true;
          return vm.clients;
        },
      })),
    load: (name) => scope.run(() => driver.load(name)),
    run: (ms) => scope.run(() => driver.run(ms)),
    waitFor: (what, within) => scope.run(() => driver.waitFor(what, within)),
    async inject(fault) {
      const injected = await measured(() => driver.inject(fault));
      return { ...injected, heal: () => scope.run(() => injected.heal()) };
    },
    operate: (command) => measured(() => driver.operate(command)),
    audit: () => scope.run(() => driver.audit()),
    async finish(converge) {
      const verdict = await scope.run(() => driver.finish(converge));
      await close();
      return verdict;
    },
    close,
    [Symbol.asyncDispose]: close,
  };
  return cluster;
}
