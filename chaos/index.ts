/** The package's public API, for users' own test suites and adapters (docs/guides/ci.md). */

import { bedFor, loadSystem } from "../harness/systems/registry.ts";
import { loadGuest } from "../harness/systems/vm/guests/registry.ts";
import { loadWorkload } from "../harness/workload/registry.ts";
import { type Cluster, openCluster } from "./run/suite/cluster.ts";
import type { ClusterOptions } from "./run/suite/options.ts";

export type {
  Adapter,
  AdapterCluster,
  AdapterNode,
  Digest,
  Driver,
  NodeClient,
  Role,
} from "../harness/systems/adapter/adapter.ts";

import { usesContainers } from "../harness/record/beds.ts";

export type { AskedNode, Checker, CheckerInput, Finding } from "../harness/check/checker.ts";
export type { AnyOperation as Operation } from "../harness/check/operations.ts";
export type { IsolationLevel } from "../harness/check/transactions/anomalies.ts";
export { bankChecker } from "../harness/check/transactions/bank.ts";
export { listAppendChecker } from "../harness/check/transactions/list-append.ts";
export { setChecker } from "../harness/check/transactions/set.ts";
export type { CheckResult, Gates, Recovery, RunEvent } from "../harness/record/types.ts";
export type { CustomFault, CustomInjection, FaultScope } from "../harness/rig/custom-fault.ts";
export type { HostView } from "../harness/rig/rig.ts";
export { HarnessError, type HarnessErrorCode } from "../harness/support/errors.ts";
export { etcd } from "../harness/systems/etcd.ts";
export type { ProtocolClient } from "../harness/systems/external/protocols/contract.ts";
export { galera } from "../harness/systems/galera/galera.ts";
export { nats } from "../harness/systems/nats.ts";
export { postgres } from "../harness/systems/postgres/postgres.ts";
export { redisSentinel } from "../harness/systems/redis-sentinel.ts";
export type { GuestNode, NativeGuest } from "../harness/systems/vm/guests/native/contract.ts";
export type {
  Call,
  Client,
  ClientState,
  GeneratorContext,
  OperationGenerator,
  SystemClient,
  TransactionBody,
  WorkloadDefinition as Workload,
} from "../harness/workload/contract.ts";
export type { Proof } from "./faults/fault.ts";
export type { HandFault, HandOperator } from "./plan/steps.ts";
export { assertGates } from "./run/suite/assert-gates.ts";
export type { Cluster, Injected, Verdict } from "./run/suite/cluster.ts";
export type { ClusterOptions } from "./run/suite/options.ts";

/**
 * Starts a cluster and resolves once it is redundant and serving.
 * @throws HarnessError (docs/reference/errors.md), after stopping everything it started
 */
export function startCluster<Fault extends string = never>(
  options: ClusterOptions<Fault> = {},
): Promise<Cluster<Fault>> {
  return start(options) as Promise<Cluster<Fault>>;
}

async function start(given: ClusterOptions): Promise<Cluster> {
  const { system, guest, workload } = given;
  const cwd = process.cwd();
  const options = {
    ...given,
    ...(typeof system === "string" ? { system: await loadSystem(system, cwd) } : {}),
    ...(typeof guest === "string" ? { guest: (await loadGuest(guest, cwd)) ?? guest } : {}),
    ...(typeof workload === "string"
      ? { workload: (await loadWorkload(workload, cwd)) ?? workload }
      : {}),
  };
  const isRemote = usesContainers(options.bed) && usesContainers(bedFor(options, "compose"));
  if (!isRemote) return openCluster(options, process.env);
  const { openRemoteCluster } = await import("./run/compose/remote-cluster.ts");
  return openRemoteCluster(options, process.env);
}
