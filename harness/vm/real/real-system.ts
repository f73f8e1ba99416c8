/**
 * The methods that the mirrored pair and the shared-storage pool both use when they run as real
 * processes: finding the active host, connecting clients, starting the workload, and quiescing for
 * an audit. Each spreads `realSystemOf` into the object that faults and the scenario runner use.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { invariant } from "../../../node/core/invariant.ts";
import { limitsOfApplication } from "../../guests/compose/project/application.ts";
import { pingOf } from "../../guests/ping.ts";
import { configuredGuestOf, isCheckpointed } from "../../guests/registry.ts";
import { concerns } from "../../record/by-vm.ts";
import { isEvent } from "../../record/events.ts";
import type { Client } from "../../rig/client.ts";
import type { ClientAddress, ClusterSpec, Workload, WorkloadSpec } from "../../rig/rig.ts";
import type { System } from "../../rig/system.ts";
import { guestEndpoint, KV_CLIENT } from "../../workload/clients/guest-endpoint.ts";
import { switchesOf } from "../../workload/places.ts";
import { forkRandom } from "../../workload/random/forked-random.ts";
import { realClock } from "../../workload/real-clock.ts";
import { workloadOf } from "../../workload/registry.ts";
import { setupSentTo } from "../../workload/requests/load.ts";
import { traitsOf } from "../../workload/traits.ts";
import { placementOf } from "../placement.ts";
import type { Nodes } from "./nodes.ts";
import type { RealOptions } from "./start-nodes.ts";
import { startWorkloadProcess } from "./workload-process.ts";

const QUIESCE_DEADLINE_MS = 5_000;

type RealSystem = { readonly runsVms: true } & Omit<System, "isRedundant"> &
  Client &
  Required<Pick<Client, "clients">>;
type Run = Pick<RealOptions, "scenario" | "env"> & { readonly spec: ClusterSpec };

export function realSystemOf(nodes: Nodes, run: Run): RealSystem {
  const { bed } = nodes;
  const { topology, vms } = bed.plan;
  const hosts = [...topology.hosts, ...(topology.others ?? [])];
  const helpers = [...topology.services, ...topology.switches];
  const clients = (vm: string | undefined = vms[0]): readonly ClientAddress[] =>
    [...bed.plan.clients]
      .filter(([key]) => key.endsWith(`/${vm}`))
      .map(([key, at]) => ({ site: key.split("/")[0] ?? "", ...at }));
  let hasWorkload = false;
  return {
    ...placementOf(bed, topology, nodes.views, forkRandom(run.spec.seed, "targets")),
    runsVms: true,
    clients,
    ping: () => pingOf(configuredGuestOf(run.spec)),
    unreachable: () => nodes.unreachable(),
    lastReplyAt: () => nodes.lastReplyAt,
    hasRepliedSince: (at) =>
      vms.every((vm) => {
        const last = bed
          .events()
          .findLast((event) => event.what === "outputs" && concerns(event, vm));
        return isEvent(last, "outputs") && last.lastAtUs > at;
      }),
    async quiesce() {
      // Hosts first, so that their last messages reach the others.
      await askAll(nodes, hosts, "quiesce");
      await askAll(nodes, helpers, "quiesce");
    },
    async release() {
      await askAll(nodes, helpers, "release");
      await askAll(nodes, hosts, "release");
    },
    clientClock: realClock(() => bed.now()),
    connect(site, options, vm) {
      const { client = KV_CLIENT } = configuredGuestOf(run.spec);
      const target = clients(vm)[site === "a" ? 0 : 1];
      invariant(target !== undefined, "the site has a switch");
      return guestEndpoint(target, client, (error) => bed.breakBy(error)).dial(options);
    },
    async startWorkload(spec, onProgress) {
      bed.throwIfBroken();
      invariant(!hasWorkload, "a run has one workload: it has one history");
      hasWorkload = true;
      // The clients' process imports what the spec names, so the user must have named it.
      workloadOf(spec.workload);
      const workload = await startClients(nodes, run, spec, onProgress);
      const stop = async (): Promise<void> => {
        await workload.stop?.();
        hasWorkload = false;
      };
      const { application } = configuredGuestOf(run.spec).client ?? {};
      const isOfApplication = application !== undefined && traitsOf(spec.workload).replacesProbe;
      // Under the emulator, the few writes that show steady service may take minutes.
      const { startMs } = limitsOfApplication(run.spec.options, isCheckpointed(run.spec));
      return { ...workload, stop, ...(isOfApplication && { warmUpWithinMs: startMs }) };
    },
  };
}

async function askAll(
  nodes: Nodes,
  names: readonly string[],
  kind: "quiesce" | "release",
): Promise<void> {
  const { bed } = nodes;
  bed.throwIfBroken();
  // A paused process would not reply until it resumes.
  const running = names.filter((name) => bed.alive(name) && !bed.isPaused(name));
  // A host that is still starting would miss the request, and write during the audit.
  if (kind === "quiesce") await Promise.all(running.map((name) => nodes.untilAttached(name)));
  await Promise.all(running.map((name) => nodes.ask(name, { kind }, QUIESCE_DEADLINE_MS)));
}

/**
 * This process may have sent a setup, which the clients must not repeat. They do repeat a proof,
 * unless it was sent to spare them the emulator (native-proof.ts).
 */
function saveSetup(real: Nodes["bed"]["real"], spec: ClusterSpec): string | undefined {
  const sent = setupSentTo(real);
  if (sent === undefined) return undefined;
  const setup = isCheckpointed(spec) ? sent : { ...sent, lessons: undefined };
  mkdirSync(real.privateDir, { recursive: true, mode: 0o700 });
  const file = join(real.privateDir, "setup.json");
  writeFileSync(file, JSON.stringify(setup), { mode: 0o600 });
  return file;
}

function startClients(
  nodes: Nodes,
  run: Run,
  spec: WorkloadSpec,
  onProgress?: (line: string) => void,
): Promise<Workload> {
  const { bed, options, files } = nodes;
  const { plan } = bed;
  const targets = switchesOf(spec, plan.topology).flatMap((site) =>
    plan.vms.map((vm) => {
      const target = plan.clients.get(`${site}/${vm}`);
      invariant(target !== undefined, "a VM has an address at every site");
      return plan.vms.length > 1 ? { site, vm, target } : { site, target };
    }),
  );
  return startWorkloadProcess({
    command: options.commands.workload,
    env: run.env,
    spec,
    targets,
    setupFile: saveSetup(bed.real, run.spec),
    secretsFile: files.secretsFile,
    runDir: bed.real.runDir,
    clock: bed.clock,
    scenario: run.scenario,
    seed: run.spec.seed,
    client: configuredGuestOf(run.spec).client ?? KV_CLIENT,
    lastReplyAt: () => nodes.lastReplyAt,
    onSpawn: (child) => bed.processes.adopt(child),
    onError: (error) => bed.breakBy(error),
    onChange: () => bed.log.wake(),
    onProgress,
  });
}
