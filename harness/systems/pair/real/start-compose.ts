/** Brings up the cluster of docker-compose.yml. This runs inside its controller container. */

import { lookup } from "node:dns/promises";
import { join } from "node:path";
import { invariant } from "../../../../node/core/invariant.ts";
import type { Endpoint } from "../../../../node/ports/process-file.ts";
import { AgentClient } from "../../../bed/compose/agent-client.ts";
import { CONTAINER_LOG } from "../../../bed/compose/agent-protocol.ts";
import { PROXY_API, planServices, STATE, volumeOf } from "../../../bed/compose/layout.ts";
import { LocalRun } from "../../../bed/local/local-run.ts";
import { startRunClock } from "../../../bed/local/run-clock.ts";
import { pause } from "../../../bed/process/deadline.ts";
import type { Supervisor } from "../../../bed/process/supervisor.ts";
import { createProxyLinks, readProxyVersion } from "../../../bed/proxy/proxy-links.ts";
import type { ClusterSpec } from "../../../rig/rig.ts";
import { HarnessError } from "../../../support/errors.ts";
import { startAgain, startProcess } from "../../vm/real/start-process.ts";
import { guestOf } from "../guests/registry.ts";
import { LocalRig } from "./local-rig.ts";
import { commandsOf, deploymentOf, type LocalOptions, proxyLinksOf } from "./start-local.ts";

const READY_MS = 30_000;
const POLL_MS = 20;
const PROXY_WATCH_MS = 250;
/** A kept cluster starts without the containers that are not up by then, and adds them later. */
const CONTAINERS_WITHIN_MS = 5_000;

type Agents = ReadonlyMap<string, AgentClient>;

/**
 * A kept cluster outlives the controller, and takes back containers that Docker restarts.
 *
 * @throws HarnessError as `startLocal`; BAD_DISK for a volume that cannot be used
 */
export async function startCompose(spec: ClusterSpec, options: LocalOptions): Promise<LocalRig> {
  const run = await startComposeRun(spec, options);
  return new LocalRig(run);
}

/** As `startCompose`, for any deployment. */
export async function startComposeRun(spec: ClusterSpec, options: LocalOptions): Promise<LocalRun> {
  const { runDir, scenario, env, isKept = false } = options;
  const { members, writeFiles } = deploymentOf(spec, options);
  const plan = planServices(members);
  const files = writeFiles({
    spec,
    members,
    plan,
    runDir,
    guest: guestOf(spec).wasm(),
    privateDir: join(STATE, "config"),
    dataDirOf: volumeOf,
    logFile: isKept ? CONTAINER_LOG : undefined,
  });
  const agents = new Map([...plan.control.keys()].map((name) => [name, new AgentClient(name)]));
  const run = new LocalRun({
    spec,
    runDir,
    scenario,
    env,
    plan,
    isKept,
    clock: startRunClock(),
    supervisor: agentSupervisor(agents, isKept),
    commandOf: commandsOf({}),
    readyMs: READY_MS,
  });
  run.useFiles(files);
  await bringUp(run, agents, isKept).catch(async (error: unknown) => {
    await run.teardown();
    throw error;
  });
  options.onProgress?.(`containers are up, linked through ${run.proxyName}`);
  return run;
}

async function bringUp(run: LocalRun, agents: Agents, isKept: boolean): Promise<void> {
  await startLinks(run, isKept);
  const areUp = (): boolean => [...agents.values()].every((agent) => agent.isUp());
  await poll(areUp, isKept ? CONTAINERS_WITHIN_MS : READY_MS);
  await Promise.all(
    [...agents].map(async ([name, agent]) => {
      if (isKept) agent.onUp = () => void startAgain(run, name);
      if (isKept && !agent.isUp()) run.adopt(agent.absent());
      else await startProcess(run, name);
    }),
  );
  const rig = new LocalRig(run);
  // An earlier controller may have ended in the middle of an audit or a fault.
  await rig.release();
  for (const host of rig.topology.hosts) {
    if (!rig.alive(host)) continue;
    await run.ask(host, { kind: "resume-machine" }, READY_MS);
    await rig.brokenDisks.set(host, { kind: "none" });
  }
}

async function startLinks(run: LocalRun, isKept: boolean): Promise<void> {
  const url = `http://${PROXY_API.address}:${PROXY_API.port}`;
  const links = createProxyLinks(url);
  const ready = async (): Promise<string> => `toxiproxy ${await readProxyVersion(url)}`;
  await poll(() => ready().then(Boolean, () => false), READY_MS);
  run.proxyName = await ready();
  // Toxiproxy is on every network, and has an address on each.
  await links.takeOver(
    await Promise.all(
      proxyLinksOf(run).map(async (link) => ({
        ...link,
        listen: { ...link.listen, address: "0.0.0.0" },
        upstream: isKept ? link.upstream : await resolved(link.upstream),
      })),
    ),
  );
  const watch = { isOn: isKept };
  const stop = async (): Promise<readonly string[]> => {
    watch.isOn = false;
    return [];
  };
  run.useProxy({ process: null, links, ready, stop });
  void (async () => {
    // While Toxiproxy is down the call fails; the next round tries again.
    for (; watch.isOn; await pause(PROXY_WATCH_MS)) await links.restore().catch(() => undefined);
  })();
}

/**
 * Toxiproxy looks up a name for every connection, including the redial that detects a dead host.
 * A run's containers keep their addresses. Those of a kept cluster may restart, so it uses names.
 */
async function resolved(endpoint: Endpoint): Promise<Endpoint> {
  const { address } = await lookup(endpoint.address, 4).catch(() => endpoint);
  return { ...endpoint, address };
}

function agentSupervisor(agents: Agents, isKept: boolean): Supervisor {
  const agentOf = (name: string): AgentClient => {
    const agent = agents.get(name);
    invariant(agent !== undefined, "every process has a container");
    return agent;
  };
  const close = (): void => {
    for (const agent of agents.values()) agent.close();
  };
  return {
    bed: "compose",
    spawn: async (launch) => agentOf(launch.name).spawn(launch),
    async pause(child, onBegin) {
      onBegin();
      child.signal("SIGSTOP");
      const hasStopped = (): boolean => child.exit() !== null || agentOf(child.name).isPaused();
      if (await poll(hasStopped, READY_MS, 1)) return { end: async () => child.signal("SIGCONT") };
      throw new HarnessError("PROCESS_NOT_READY", `${child.name} did not stop after SIGSTOP`, {
        hint: "Check the containers with docker compose ps.",
      });
    },
    isPaused: ({ name }) => agents.get(name)?.isPaused() ?? false,
    ...(isKept ? { detach: close } : {}),
    async release() {
      close();
      return [];
    },
  };
}

async function poll(
  isDone: () => boolean | Promise<boolean>,
  withinMs: number,
  everyMs = POLL_MS,
): Promise<boolean> {
  for (const end = performance.now() + withinMs; performance.now() < end; await pause(everyMs)) {
    if (await isDone()) return true;
  }
  return false;
}
