/** Turns the pool flags of `up` into options, which the pool's schema then validates. */

export interface PoolFlags {
  readonly hosts?: string;
  readonly hostMemory?: string;
  readonly tolerate?: string;
  /** `high:8,normal`: each VM's priority and, optionally, its memory in MiB. */
  readonly poolVms?: string;
}

export function poolOptionsOf(flags: PoolFlags): Readonly<Record<string, unknown>> {
  const { hosts, hostMemory: hostMemoryMiB, tolerate, poolVms } = flags;
  const vms = poolVms?.split(",").map((vm) => {
    const [priority, memoryMiB] = vm.trim().split(/:(.*)/);
    return { priority, memoryMiB };
  });
  const options = Object.entries({ hosts, hostMemoryMiB, tolerate, vms });
  return Object.fromEntries(options.filter(([, value]) => value !== undefined));
}
