/**
 * Lets a process end while an idle cluster is open. A test that throws before it closes its cluster
 * would otherwise hang its test runner, because the cluster's processes, sockets and timers keep
 * the event loop alive. Beds, adapters and their libraries all open such handles, so an async hook
 * finds them by the context in which they were created.
 */
import { AsyncLocalStorage, createHook } from "node:async_hooks";

const insideCluster = new AsyncLocalStorage<true>();

const hook = createHook({
  init(_id: number, type: string, _trigger: number, resource: { unref?: () => void }): void {
    // An unreferenced immediate would wait for the next I/O.
    if (type === "PROMISE" || type === "Immediate" || insideCluster.getStore() !== true) return;
    // The resource is still under construction.
    if (typeof resource.unref === "function") queueMicrotask(() => resource.unref?.());
  },
});

/** Any period keeps the event loop alive. */
const KEEP_ALIVE_MS = 60_000;
const scopes = new Set<Background>();

export class Background {
  constructor() {
    scopes.add(this);
    hook.enable();
  }

  /** The process stays alive until `act` settles, but not for the handles that it leaves open. */
  async run<Result>(act: () => Promise<Result>): Promise<Result> {
    const keepAlive = insideCluster.exit(() => setInterval(() => undefined, KEEP_ALIVE_MS));
    try {
      return await insideCluster.run(true, act);
    } finally {
      clearInterval(keepAlive);
    }
  }

  /** The hook slows every promise, so it ends with the last cluster. Idempotent. */
  end(): void {
    scopes.delete(this);
    if (scopes.size > 0) return;
    hook.disable();
    insideCluster.disable();
  }
}
