/** Drives a pair that runs a VM image, for the tests and benchmarks of checkpoints. */
import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import { Redis } from "ioredis";
import { type Cluster, type ClusterOptions, startCluster } from "../../chaos/index.ts";
import { processesWith } from "./native.ts";

/** No time is asserted, so this allows for a busy machine. */
export const PATIENCE = "5m";
export const REDIS_VM = { client: "redis://vm:6379", memoryMB: 256 } as const;

/** Resolves once the VM serves and is protected. */
export function startVm(image: string, more: ClusterOptions = {}): Promise<Cluster> {
  return startCluster({
    guest: image,
    level: 3,
    options: REDIS_VM,
    topology: { failureTimeout: "2s" },
    out: dirname(image),
    ...more,
  });
}

export function addressOf({ clients: [client] }: Cluster): { host: string; port: number } {
  if (client === undefined) throw new Error("the cluster has no client address");
  return { host: client.address, port: client.port };
}

/** One connection, which is never opened again. */
export function connectOnce(cluster: Cluster): Redis {
  const redis = new Redis({ ...addressOf(cluster), retryStrategy: () => null });
  return redis.on("error", () => undefined);
}

/** Sends `INCR count` on one connection until it is closed, or a reply is not the next number. */
export class Counter {
  count = 0;
  failure: string | null = null;
  readonly #cluster: Cluster;
  readonly #redis: Redis;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#redis = connectOnce(cluster);
    this.#run().catch((error: unknown) => {
      this.failure = String(error);
    });
  }

  /** Waits for some more numbers, or for the failure. */
  advance(): Promise<void> {
    const wanted = this.count + 5;
    return this.#cluster.waitFor(() => this.count >= wanted || this.failure !== null, PATIENCE);
  }

  close(): void {
    this.#redis.disconnect();
  }

  async #run(): Promise<void> {
    for (;;) {
      const reply = await this.#redis.incr("count");
      if (reply !== this.count + 1) throw new Error(`${reply} follows ${this.count}`);
      this.count = reply;
    }
  }
}

export function activeOf(cluster: Cluster): string {
  return cluster.hosts().find(({ runs, suspended }) => runs && !suspended)?.host ?? "";
}

/** Waits for redundancy, calls `act`, and waits until the other host has announced the VM. */
export async function takeOver<Result>(
  cluster: Cluster,
  act: (active: string) => Result | Promise<Result>,
): Promise<Result> {
  await cluster.waitFor("redundant", PATIENCE);
  const before = activeOf(cluster);
  const result = await act(before);
  await cluster.waitFor(
    () => cluster.hosts().some(({ host, runs }) => runs && host !== before),
    PATIENCE,
  );
  return result;
}

/** Kills the active host, and starts it again after the takeover. */
export async function crashActive(cluster: Cluster): Promise<void> {
  const crash = await takeOver(cluster, (on) => cluster.inject({ fault: "restart-host", on }));
  await crash.heal();
}

export function bootsOf(cluster: Cluster): number {
  return cluster.events().filter((event) => event.what === "vm" && event.state === "booting")
    .length;
}

/** A number from a process's status, or 0 if it has ended. Sizes are in KiB. */
export function statusOf(pid: number, field: "PPid" | "VmHWM"): number {
  try {
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    return Number(new RegExp(`^${field}:\\s*(\\d+)`, "m").exec(status)?.[1] ?? 0);
  } catch {
    return 0;
  }
}

/** The host's process and its descendants, if their command lines hold the texts. */
export function processesOf(cluster: Cluster, host: string, ...texts: string[]): readonly number[] {
  const start = cluster
    .events()
    .findLast((event) => event.source === `host ${host}` && "pid" in event);
  const hostPid = Number(Reflect.get(start ?? {}, "pid"));
  const isOwn = (pid: number): boolean =>
    pid === hostPid || (pid > 1 && isOwn(statusOf(pid, "PPid")));
  return processesWith(...texts)
    .map(Number)
    .filter(isOwn);
}

/** The sum of the peaks of a host and its QEMU with its helpers, in MiB. */
export function peakMiBOf(cluster: Cluster, host: string): number {
  return processesOf(cluster, host).reduce((sum, pid) => sum + statusOf(pid, "VmHWM"), 0) / 1_024;
}
