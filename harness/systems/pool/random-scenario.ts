/**
 * Generates a scenario from a seed, for the random profile `pool`: a pool of random size, and
 * overlapping faults that all heal.
 */

import { erratic } from "../../guests/uncached.ts";
import { forkRandom, type Random } from "../../workload/random/forked-random.ts";
import { hostNames } from "./options.ts";

type Fields = Readonly<Record<string, unknown>>;

/** Heartbeats grow with the square of the pool's size, so large pools are drawn rarely. */
const LARGE_POOL_ONE_IN = 25;

/** The same faults, with one VM whose guest reads its disk as it runs. */
export function nativeScenario(seed: number): Fields {
  const drawn = randomScenario(seed);
  const { hosts } = drawn.options;
  // With three round trips for each write, the guest could not keep up with the probe on a long link.
  const topology = { ...drawn.topology, linkDelayMs: seed % 2 };
  return { ...drawn, topology, guest: erratic.name, options: { hosts }, load: { valueBytes: 24 } };
}

export function randomScenario(seed: number): Fields & Record<"options" | "topology", Fields> {
  const random = forkRandom(seed, "pool");
  const hosts = 2 + random.below(random.below(LARGE_POOL_ONE_IN) === 0 ? 15 : 4);
  const vms = Array.from({ length: pick(random, [1, 1, 1, 2, 3]) }, () => ({
    priority: pick(random, ["high", "normal", "best-effort"]),
  }));
  // Just enough memory for one host to fail, at 4 MiB a VM.
  const hostMemoryMiB = 4 * Math.ceil(vms.length / (hosts - 1));
  let atMs = 0;
  const steps = Array.from({ length: 2 + random.below(5) }, () => {
    atMs += random.below(pick(random, [100, 1_200, 3_500]));
    const forMs = pick(random, [50, 400, 2_200]) + random.below(800);
    return { atMs, forMs, ...randomFault(random, hostNames(hosts)) };
  });
  return {
    options: { hosts, hostMemoryMiB, vms },
    topology: {
      linkDelayMs: pick(random, [0, 0, 1, 10]),
      bootDelayMs: pick(random, [0, 0, 0, 700]),
      volumeBlocks: 2_048,
    },
    workload: "short",
    steps,
    converge: "redundant",
    checks: ["linearizability", "durability", "invariants"],
  };
}

function randomFault(random: Random, hosts: readonly string[]): Fields {
  const on = random.below(3) === 0 ? hosts[random.below(hosts.length)] : "active";
  const fault = pick(random, ["blackhole-link", "jam-link"]);
  const way = pick(random, ["both", "in", "out"]);
  const channels = [pick(random, ["mgmt", "storage", "lan"])];
  return pick<Fields>(random, [
    { fault: "restart-host", on, during: "unfinished-write" },
    { fault: "pause-host", on },
    { fault: "isolate-host", on, cut: pick(random, ["refuse", "blackhole", "jam"]) },
    { fault, on, way, channels: ["mgmt"] },
    { fault, on, way, channels: ["storage"] },
    { fault: "kill-storage", during: "unfinished-write" },
    pick<Fields>(random, [
      { fault, on: "all", way, channels },
      { fault: "flap-link", on, channels, downMs: 50 + random.below(700), upMs: 150 },
      { fault: "delay-link", on, channels, latencyMs: 1 + random.below(400) },
      { fault: "cut-power", secondAfterMs: random.below(1_000) },
    ]),
  ]);
}

function pick<Item>(random: Random, items: readonly [Item, ...Item[]]): Item {
  return items[random.below(items.length)] ?? items[0];
}
