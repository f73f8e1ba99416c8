/**
 * The `Services` of a compose guest's run. The worker reaches a member through the host that runs
 * it. It has no Docker, so it asks the caller for a service outside the guest.
 */
import { serviceOf } from "../../../harness/bed/compose/layout.ts";
import { NOT_RUNNING, noResult } from "../../../harness/docker/commands/frames.ts";
import { memberServices } from "../../../harness/guests/compose/commands.ts";
import { commandSocketOf } from "../../../harness/guests/compose/manifest/layout.ts";
import { RECOVERY_HOST } from "../../../harness/record/dr.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import type { NoResult, ServicePath, Services } from "../../../harness/rig/services.ts";
import type { Application } from "./application.ts";
import type { ServiceCalls } from "./protocol.ts";

/** A line of the RPC must not hold a whole file. */
const PART_BYTES = 1 << 20;

type Remote = {
  readonly [Name in keyof ServiceCalls]: (
    ...args: Parameters<ServiceCalls[Name]>
  ) => Promise<Awaited<ReturnType<ServiceCalls[Name]>>>;
};

/** The caller's side. @param application absent if only the members run */
export function serviceCallsOf(application: Application | undefined): ServiceCalls {
  const outside = application?.services;
  const containers = application?.containers.all ?? [];
  const unsent = new Map<number, Buffer>();
  let results = 0;
  const keep = (bytes: Buffer): number => {
    results += 1;
    unsent.set(results, bytes);
    return results;
  };
  return {
    isOutside: (service) => containers.some(({ node }) => node.service === service),
    async runOutside(command) {
      const result = (await outside?.run(command)) ?? noResult(command.service, NOT_RUNNING);
      return "stdout" in result ? { ...result, stdout: keep(result.stdout) } : result;
    },
    async inspectOutside(place) {
      const result = (await outside?.inspect(place)) ?? noResult(place.service, NOT_RUNNING);
      return "bytes" in result ? { ...result, bytes: keep(result.bytes) } : result;
    },
    nextPart(id) {
      const bytes = unsent.get(id) ?? Buffer.alloc(0);
      const isLast = bytes.length <= PART_BYTES;
      if (isLast) unsent.delete(id);
      else unsent.set(id, bytes.subarray(PART_BYTES));
      return { base64: bytes.toString("base64", 0, PART_BYTES), isLast };
    },
  };
}

function outsideServices(caller: Remote): Services {
  const fetchBytes = async (id: number): Promise<Buffer> => {
    const parts: Buffer[] = [];
    for (;;) {
      const { base64, isLast } = await caller.nextPart(id);
      parts.push(Buffer.from(base64, "base64"));
      if (isLast) return Buffer.concat(parts);
    }
  };
  return {
    async run(command) {
      const result = await caller.runOutside(command);
      return "stdout" in result ? { ...result, stdout: await fetchBytes(result.stdout) } : result;
    },
    async inspect(place) {
      const result = await caller.inspectOutside(place);
      return "bytes" in result ? { ...result, bytes: await fetchBytes(result.bytes) } : result;
    },
  };
}

/** The host whose guest serves. Undefined during a failover. */
export function servingHostOf(rig: Rig | null): string | undefined {
  if (rig?.drStatus?.().active?.site === "recovery") return RECOVERY_HOST;
  const running = rig?.hosts().filter(({ runs }) => runs) ?? [];
  if (rig === null || running.length === 0) return undefined;
  const active = rig.resolve("active");
  return running.find(({ host, suspended }) => host === active && !suspended)?.host;
}

export function isInVm(rig: Rig): boolean {
  return eventsNamed(rig.events(), "guest").some(({ isCheckpointed }) => isCheckpointed === true);
}

/** A VM is reached through the switch at its host's site, which no cut between the sites affects. */
function entranceTo(host: string, rig: Rig | null): string {
  if (rig === null || !isInVm(rig)) return host;
  const { hosts, switches } = rig.topology;
  return switches[hosts.indexOf(host)] ?? switches[0] ?? host;
}

function routed(
  route: <Result>(
    place: Pick<ServicePath, "service">,
    call: (services: Services) => Promise<Result>,
  ) => Promise<Result | NoResult>,
): Services {
  return {
    run: (command) => route(command, (services) => services.run(command)),
    inspect: (place) => route(place, (services) => services.inspect(place)),
  };
}

/**
 * Only the members. A live cluster has no others, since nothing there can call Docker.
 * @param nativeHost runs the members for their set-up, before any host serves
 */
export function servicesOfMembers(rig: Rig | null, nativeHost?: string): Services {
  const hostNow = (): string | undefined => nativeHost ?? servingHostOf(rig);
  return routed(async ({ service }, call) => {
    const host = hostNow();
    if (host === undefined) return noResult(service, `${NOT_RUNNING}: no host serves the guest`);
    const entrance = nativeHost ?? entranceTo(host, rig);
    const result = await call(memberServices(commandSocketOf(serviceOf(entrance))));
    // A host that has been replaced may have answered from its stale copy.
    return hostNow() === host ? result : noResult(service, "failed over meanwhile");
  });
}

/** The worker's side. */
export function workerServices(caller: Remote, rig: Rig | null, nativeHost?: string): Services {
  const members = servicesOfMembers(rig, nativeHost);
  return routed(async ({ service }, call) =>
    call((await caller.isOutside(service)) ? outsideServices(caller) : members),
  );
}
