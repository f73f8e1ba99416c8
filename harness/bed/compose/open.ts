/**
 * Opens the test bed `compose`: the containers of docker-compose.yml. This code runs in the
 * controller container. It creates the links in Toxiproxy, and starts each node through the agent
 * in that node's container.
 *
 * A kept cluster (`isKept`) stays up for a user instead of ending with a run.
 */
import { lookup } from "node:dns/promises";
import { join } from "node:path";
import { invariant } from "../../../node/core/invariant.ts";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import { HarnessError } from "../../support/errors.ts";
import { type BedSetup, type Launcher, RealBed } from "../local/real-bed.ts";
import { pause, poll } from "../process/deadline.ts";
import { startTimeoutIn } from "../process/start-timeout.ts";
import type { Supervisor } from "../process/supervisor.ts";
import { createProxyLinks, readProxyVersion } from "../proxy/proxy-links.ts";
import { AgentClient } from "./agent-client.ts";
import { CONTAINER_LOG } from "./agent-protocol.ts";
import {
  PROJECT_SECRETS,
  PROXY_API,
  planServices,
  requireContainers,
  STATE,
  serviceOf,
  volumeOf,
} from "./layout.ts";

const READY_MS = 30_000;
const POLL_MS = 20;
const PROXY_WATCH_MS = 250;
/** A kept cluster starts without the containers that are not up by then, and adds them later. */
const CONTAINERS_WITHIN_MS = 5_000;

type Agents = ReadonlyMap<string, AgentClient>;

/**
 * A kept cluster outlives the controller, and rejoins containers that Docker restarts.
 * @throws HarnessError BAD_SCENARIO for a host that has no container
 */
export async function openComposeBed(setup: BedSetup): Promise<RealBed> {
  const { members, runDir, isKept = false } = setup;
  requireContainers(members.hosts);
  const readyMs = startTimeoutIn(setup.env) ?? READY_MS;
  const plan = planServices(members);
  const agents = new Map([...plan.control.keys()].map((name) => [name, new AgentClient(name)]));
  // A container may get another address when it is reconnected. Those around a service have several.
  const listensOnAll = isKept || members.servicePort !== undefined;
  return new RealBed(
    {
      plan,
      supervisor: agentSupervisor(agents, isKept),
      configDir: join(STATE, "config"),
      projectSecrets: PROJECT_SECRETS,
      dataDirOf: volumeOf,
      addressFor: (node, address) =>
        listensOnAll && address === serviceOf(node) ? "0.0.0.0" : address,
      logFileOf: (node) => (isKept ? CONTAINER_LOG : join(runDir, `${node}.log`)),
      bringUp: (bed, launcher) => bringUp(bed, launcher, agents, { isKept, readyMs }),
    },
    setup,
  );
}

async function bringUp(
  bed: RealBed,
  launcher: Launcher,
  agents: Agents,
  { isKept, readyMs }: { readonly isKept: boolean; readonly readyMs: number },
): Promise<void> {
  await launcher.prepare?.();
  await startLinks(bed, isKept, readyMs);
  const areUp = (): boolean => [...agents.values()].every((agent) => agent.isUp());
  await poll(areUp, isKept ? CONTAINERS_WITHIN_MS : readyMs, POLL_MS);
  await Promise.all(
    [...agents].map(async ([name, agent]) => {
      if (isKept) agent.onUp = () => void launcher.restart(name);
      if (isKept && !agent.isUp()) bed.processes.adopt(agent.absent());
      else
        await launcher.start(name).catch((error: unknown) => {
          // `docker compose restart` may stop a container after the controller has started.
          if (!isKept || agent.isUp()) throw error;
        });
    }),
  );
}

async function startLinks(bed: RealBed, isKept: boolean, readyMs: number): Promise<void> {
  const url = `http://${PROXY_API.address}:${PROXY_API.port}`;
  const links = createProxyLinks(url);
  const ready = async (): Promise<string> => `toxiproxy ${await readProxyVersion(url)}`;
  await poll(() => ready().then(Boolean, () => false), readyMs, POLL_MS);
  bed.proxy = await ready();
  // Toxiproxy is on every network, and has an address on each.
  await links.takeOver(
    await Promise.all(
      bed.links.planned().map(async (link) => ({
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
  bed.useProxy({ process: null, links, stop });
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
