/** The package's public API, for users' own test suites and adapters (docs/guides/suites.md). */

import { loadGuest } from "../harness/guests/registry.ts";
import { usesContainers } from "../harness/record/beds.ts";
import { bedFor, loadSystem } from "../harness/systems/registry.ts";
import { loadWorkload } from "../harness/workload/registry.ts";
import { openCluster } from "./run/suite/cluster.ts";
import type { Cluster, PairCluster } from "./run/suite/contract.ts";
import type { ClusterOptions } from "./run/suite/options.ts";
import { userCluster } from "./run/suite/user-cluster.ts";

export type { AskedNode, Checker, CheckerInput, Finding } from "../harness/check/checker.ts";
export type {
  AnyOperation as Operation,
  KeyValueResult,
  Operation as KeyValueOperation,
  OperationEnd,
} from "../harness/check/shared/operations.ts";
export type { IsolationLevel } from "../harness/check/transactions/anomalies.ts";
export { bankChecker } from "../harness/check/transactions/bank.ts";
export { listAppendChecker } from "../harness/check/transactions/list-append.ts";
export { setChecker } from "../harness/check/transactions/set.ts";
export type {
  GuestFile,
  GuestNode,
  NativeGuest,
} from "../harness/guests/native/contract.ts";
export type { BedName } from "../harness/record/beds.ts";
export type { CheckCode } from "../harness/record/check-codes.ts";
export type { Coverage, CoveredRead, CoveredTable } from "../harness/record/coverage.ts";
export type { DivergenceOverTime } from "../harness/record/divergence.ts";
export type { DrFigures, Promotion } from "../harness/record/dr.ts";
export type { Concern, Excuse } from "../harness/record/excuse.ts";
export type { Loss } from "../harness/record/loss.ts";
export type { OwnCalls } from "../harness/record/own-calls.ts";
export type {
  OwnWrite,
  ReadAllowances,
  ReadAnswer,
  ReadControls,
  ReadDescription,
  ReadNotes,
  ReadProof,
  RecordedReadBack,
  ReplyValue,
  RequestDetails,
  Sighting,
  TotalAllowance,
  WriteProgress,
} from "../harness/record/request-details.ts";
export type { QuotedExchange, Story, StoryRead } from "../harness/record/story.ts";
export type {
  RecordedTotal,
  RecordedTotals,
  Tally,
} from "../harness/record/totals.ts";
export type {
  Call as ServiceCall,
  CheckResult,
  Crash,
  CycleStep,
  Divergence,
  EventName,
  FailedReplies,
  Failover,
  FaultLatency,
  FlushAim,
  GateName,
  GateResult,
  Gates,
  Intermittent,
  Json,
  JsonObject,
  Latency,
  Micros,
  OperationName,
  Outage,
  PartResult,
  Quote,
  Recovery,
  RunEvent,
  SplitBrain,
  StackFigures,
  Stages,
  Tested,
  Verdict as Outcome,
  VerdictDocument,
  VmVerdict,
} from "../harness/record/types.ts";
export type { Variation } from "../harness/record/variation.ts";
export type { Address, Ending } from "../harness/rig/connection.ts";
export type { CustomFault, CustomInjection, FaultScope } from "../harness/rig/custom-fault.ts";
export type { ClientAddress, HostView } from "../harness/rig/rig.ts";
export type { NodePlace } from "../harness/rig/system.ts";
export type {
  Adapter,
  AdapterCluster,
  AdapterNode,
  AdapterOptions,
  Digest,
  Driver,
  NodeClient,
  Requirements,
  Role,
} from "../harness/servers/adapter/adapter.ts";
export { etcd } from "../harness/servers/built-in/etcd.ts";
export { galera } from "../harness/servers/built-in/galera/galera.ts";
export { nats } from "../harness/servers/built-in/nats.ts";
export { postgres } from "../harness/servers/built-in/postgres/postgres.ts";
export { redisSentinel } from "../harness/servers/built-in/redis-sentinel.ts";
export type { ProtocolClient, ServedBy } from "../harness/servers/protocols/contract.ts";
export { HarnessError, type HarnessErrorCode } from "../harness/support/errors.ts";
export type {
  Call,
  Client,
  ClientState,
  GeneratorContext,
  Isolation,
  OperationGenerator,
  OwnClient,
  Row,
  SqlDialect,
  SystemClient,
  TransactionBody,
  WorkloadDefinition as Workload,
  WorkloadOptions,
} from "../harness/workload/contract.ts";
export type { Random } from "../harness/workload/random/forked-random.ts";
export type { DerivedState } from "../node/core/pair/contract/contract.ts";
export type { MemberState } from "../node/core/pool/contract.ts";
export type { Proof } from "./faults/fault.ts";
export type { LoadOptions } from "./plan/load.ts";
export type { HandFault, HandOperator, Protection } from "./plan/steps.ts";
export type { Level } from "./plan/system.ts";
export type { TopologyOptions } from "./plan/topology.ts";
export type { GateLimits } from "./run/suite/assert-gates.ts";
export { assertGates } from "./run/suite/assert-gates.ts";
export type {
  Cluster,
  CustomStep,
  FaultStep,
  Host,
  Injected,
  MeasureOptions,
  PairCluster,
  Verdict,
} from "./run/suite/contract.ts";
export type {
  CheckName,
  GuestName,
  HostState,
  Offered,
  Spelled,
  SystemName,
  Target,
  WorkloadName,
} from "./run/suite/names.ts";

import { isComposeGuest } from "../harness/guests/compose/read/name.ts";

export type { ClusterOptions } from "./run/suite/options.ts";

/**
 * Starts a cluster and resolves once it is redundant and serving.
 * @throws HarnessError (docs/guides/troubleshooting.md), after stopping everything it started
 */
export function startCluster<Fault extends string = never>(
  options?: ClusterOptions<Fault> & { readonly system?: "pair" },
): Promise<PairCluster<Fault>>;
export function startCluster<Fault extends string = never>(
  options?: ClusterOptions<Fault>,
): Promise<Cluster<Fault>>;
export async function startCluster(given: ClusterOptions = {}): Promise<Cluster> {
  const { system, guest, workload } = given;
  const cwd = process.cwd();
  const options = {
    ...(typeof guest === "string" && isComposeGuest(guest) ? { bed: "compose" as const } : {}),
    ...given,
    ...(typeof system === "string" ? { system: await loadSystem(system, cwd) } : {}),
    ...(typeof guest === "string" ? { guest: (await loadGuest(guest, cwd)) ?? guest } : {}),
    ...(typeof workload === "string"
      ? { workload: (await loadWorkload(workload, cwd)) ?? workload }
      : {}),
  };
  const isRemote = usesContainers(options.bed) && usesContainers(bedFor(options, "compose"));
  if (!isRemote)
    return userCluster(options.bed, () => openCluster(options, process.env), process.env);
  const { openRemoteCluster } = await import("./run/compose/remote-cluster.ts");
  return userCluster(options.bed, () => openRemoteCluster(options, process.env), process.env);
}
